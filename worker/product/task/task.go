// Package task holds the words that the product service's packages share, and applications do not need it except for those that they
// meet in package client. These are the input and name of the workflow, the states of tasks and runs, the closed list of failure codes,
// and what a document may be. It is pure and imports no database, no HTTP and no workflow engine. Its answer to bad input is a
// sentinel error that says why, never the input.
package task

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/google/uuid"
)

// Names under which the work is queued. They are stored in the journal: a change
// strands work that waits.
const (
	Version  = "kesita-product-v1"
	Queue    = "product-run"
	Workflow = "product.run"
)

// Input is the input of one workflow: identifiers only, because inputs stay in
// the journal. JSON field names are part of what is stored.
type Input struct {
	TenantID   uuid.UUID `json:"tenant_id"`
	TaskID     uuid.UUID `json:"task_id"`
	Generation int       `json:"generation"`
}

// WorkflowID is the one workflow of a task's generation: enqueueing it twice is
// enqueueing it once. It holds the whole input, so that a workflow which is only
// known by its ID can be settled.
func (i Input) WorkflowID() string {
	return fmt.Sprintf("%s/%s/%s/%d", Workflow, i.TenantID, i.TaskID, i.Generation)
}

// ErrWorkflowID says that an ID is none that WorkflowID makes.
var ErrWorkflowID = errors.New("not a workflow id of the product")

// ParseWorkflowID is the inverse of WorkflowID.
func ParseWorkflowID(id string) (Input, error) {
	parts := strings.Split(id, "/")
	if len(parts) != 4 {
		return Input{}, ErrWorkflowID
	}
	tenant, tenantErr := uuid.Parse(parts[1])
	taskID, taskErr := uuid.Parse(parts[2])
	generation, generationErr := strconv.Atoi(parts[3])
	in := Input{TenantID: tenant, TaskID: taskID, Generation: generation}
	if errors.Join(tenantErr, taskErr, generationErr) != nil || in.WorkflowID() != id {
		return Input{}, ErrWorkflowID
	}
	return in, nil
}

// IdempotencyKey is what the provider stores its answer under. It is the same
// for every attempt of a generation, on whatever worker. A request after a
// question adds that question's number.
func (i Input) IdempotencyKey() string {
	return fmt.Sprintf("product/%s/%d", i.TaskID, i.Generation)
}

// Kind is what a task asks for.
type Kind string

// Summary asks for a new revision with a summary of the current one.
const Summary Kind = "summary"

// State is the state of a task.
type State string

// The states.
const (
	Queued    State = "queued"
	Running   State = "running"
	Waiting   State = "waiting"   // for the user's answer
	SetAside  State = "set_aside" // for an operator, after a restore
	Done      State = "done"
	Failed    State = "failed"
	Cancelled State = "cancelled"
)

// Finished reports whether nothing will happen any more in this generation.
func (s State) Finished() bool { return s == Done || s == Failed || s == Cancelled }

// FailureCode says why a task failed. The list is closed; a code is for people
// and alerts, and carries no data.
type FailureCode string

// The failure codes.
const (
	// NotAdmitted: the control ledger does not admit the tenant.
	NotAdmitted FailureCode = "not_admitted"
	// AdmissionUnavailable: the control ledger could not be asked; without an
	// answer nothing is admitted.
	AdmissionUnavailable FailureCode = "admission_unavailable"
	// ProviderUnavailable: down, busy or failing in every attempt.
	ProviderUnavailable FailureCode = "provider_unavailable"
	// ProviderRefused: the provider does not take this request, now or later.
	ProviderRefused FailureCode = "provider_refused"
	// ProviderNonsense: the provider answered something that keeps no contract.
	ProviderNonsense FailureCode = "provider_nonsense"
	// UnknownOutcome: a request was sent and no answer came. The provider may
	// have done the work, and billed it.
	UnknownOutcome FailureCode = "unknown_outcome"
	// Unanswered: the user did not answer a question in time.
	Unanswered FailureCode = "unanswered"
	// RevisionConflict: somebody else changed the document meanwhile.
	RevisionConflict FailureCode = "revision_conflict"
	// StaleGeneration: a later generation of the task took over. Runs only.
	StaleGeneration FailureCode = "stale_generation"
	// OverBudget: a step used up its time.
	OverBudget FailureCode = "step_over_budget"
	// AttemptsExhausted: every worker that ran this generation was lost.
	AttemptsExhausted FailureCode = "attempts_exhausted"
	// Internal: an error that this version does not know.
	Internal FailureCode = "internal_error"
)

// Meaning says in words why a task with this code failed. It is empty for a code that this release does not know.
func (c FailureCode) Meaning() string {
	return map[FailureCode]string{
		NotAdmitted:          "the control ledger does not admit the tenant",
		AdmissionUnavailable: "the control ledger could not be reached",
		ProviderUnavailable:  "the provider was unavailable in every attempt",
		ProviderRefused:      "the provider refused the request",
		ProviderNonsense:     "the provider's answer cannot be used",
		UnknownOutcome:       "the provider may have done the work and charged for it, but no answer arrived",
		Unanswered:           "the user did not answer a question in time",
		RevisionConflict:     "the document was revised while the task ran",
		StaleGeneration:      "a later generation of the task took over",
		OverBudget:           "a step used up its time",
		AttemptsExhausted:    "every worker that ran the task was lost",
		Internal:             "a step failed with an unexpected error",
	}[c]
}

// Obstacle says why a plain retry would fail with this code again, and what to do instead. It is empty for most codes.
func (c FailureCode) Obstacle() string {
	switch c {
	case UnknownOutcome:
		return "with PROVIDER_API=openai, a retry or a rerun sends nothing unless the workers have PROVIDER_ACCEPT_SECOND_CHARGE=true"
	case Unanswered, RevisionConflict:
		return "a retry of the workflow fails in the same way, so start the task again with kesita task rerun"
	default:
		return ""
	}
}

// MaxBodyBytes bounds the text of one revision.
const MaxBodyBytes = 4 << 20

// DefaultSentences and MaxSentences bound the length of a summary.
const (
	DefaultSentences = 3
	MaxSentences     = 50
)

// Reasons why a text cannot be a document.
var (
	ErrBodyEmpty    = errors.New("document is empty")
	ErrBodyTooLarge = fmt.Errorf("document is larger than %d bytes", MaxBodyBytes)
	ErrBodyNotText  = errors.New("document is not UTF-8 text")
)

// CheckBody returns nil for a text that can be stored and summarised, else one
// of ErrBodyEmpty, ErrBodyTooLarge, ErrBodyNotText.
func CheckBody(body string) error {
	if len(body) > MaxBodyBytes {
		return ErrBodyTooLarge
	}
	if !IsText(body, MaxBodyBytes) {
		return ErrBodyNotText
	}
	if strings.TrimSpace(body) == "" {
		return ErrBodyEmpty
	}
	return nil
}

// IsText reports whether value is UTF-8 of at most that many characters, without a NUL, which the database cannot hold.
func IsText(value string, characters int) bool {
	return utf8.ValidString(value) && !strings.ContainsRune(value, 0) && utf8.RuneCountInString(value) <= characters
}
