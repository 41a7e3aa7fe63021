package inspect

import (
	"cmp"
	"context"
	_ "embed" // the queries
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/sqlfile"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/internal/reviewed"
)

//go:embed queries.sql
var queries sqlfile.Queries

// Severity says how serious a finding is.
type Severity string

// The severities.
const (
	// OK means that the check ran and found nothing.
	OK Severity = "ok"
	// Warning means that somebody should investigate. The work is safe, and continues by itself
	// where it can.
	Warning Severity = "warning"
	// Error means that the fence has a hole, or that work is stuck or keeps failing until somebody acts.
	Error Severity = "error"
)

// Finding is one result of one check.
type Finding struct {
	Check    Check    `json:"check"`
	Severity Severity `json:"severity"`
	// Object is the table, login, executor, workflow or queue concerned. It is empty if the check
	// is OK.
	Object string `json:"object"`
	// Count is a number of workflows, attempts or transactions. Detail says which.
	Count int64 `json:"count"`
	// AgeMS is how long the problem has existed, in milliseconds by the database's clock. It is 0
	// if that does not apply.
	AgeMS  int64  `json:"age_ms"`
	Detail string `json:"detail"`
	// Remedy says what to do. It is empty if the check is OK.
	Remedy string `json:"remedy"`
}

// Proof summarises the test of the fence, which tries writes that must be refused.
type Proof struct {
	// Made is false if no worker login was given or the test could not be completed. Then nothing
	// was proven.
	Made bool `json:"made"`
	// Login is the worker login that was used, and Tables is the number of tables that it may
	// write. Refusals counts the writes that were correctly refused. In an adopted database, Tables is 0,
	// and Refusals counts sessions.
	Login    string `json:"login,omitempty"`
	Tables   int    `json:"tables"`
	Refusals int    `json:"refusals"`
}

// Report is the result of Database.
type Report struct {
	Application string    `json:"application"`
	Database    string    `json:"database"`
	At          time.Time `json:"at"`
	Proof       Proof     `json:"proof"`
	// Findings are in the order of the checks, and each check has at least one.
	Findings []Finding `json:"findings"`
	// Advice is not a finding. For an adopted database, it says what separate logins would add, and
	// what dumps and subscribers need. For any other, it lists the tables that are exempt from the fence.
	Advice string `json:"advice,omitempty"`
}

// Worst returns the highest severity among the findings.
func (r Report) Worst() Severity {
	worst := OK
	for _, f := range r.Findings {
		if f.Severity == Error || f.Severity == Warning && worst == OK {
			worst = f.Severity
		}
	}
	return worst
}

// Options configures Database. The zero value is valid.
type Options struct {
	// WorkerURL connects to the same database with a worker's login. Without it, the fence is not
	// tested.
	WorkerURL string
	// OwnURL connects to the same database with the caller's login. In an adopted database it is
	// the default for WorkerURL.
	OwnURL string
	// Stuck is how long a pending workflow of a live executor may go without a checkpoint. The
	// default is Timing.StepExecute.
	Stuck time.Duration
}

// More is the object of a finding that stands for Count further findings, which were left out
// because the check had too many.
const More = "(more)"

// maxFindings is the maximum number of findings that one check lists.
const maxFindings = 50

// target identifies the database that is being examined.
type target struct {
	database, application string
	started               time.Time // the server's start time, which tells two servers apart
	schemaVersion         int
	legacyRights          bool
	now                   time.Time
}

// Database runs every check, and needs only a login with read access. If it is also given a
// worker's login, it tests the fence: it tries every kind of write with every kind of invalid
// executor ID, in transactions that are rolled back, and expects each write to be refused. In an
// adopted database it revokes a lease of its own instead, and expects its session to be ended.
//
// It repairs nothing, but each finding says what to do. It returns an error if the database cannot
// be reached or has no coordination schema.
func Database(ctx context.Context, db journal.Beginner, options Options) (Report, error) {
	var e examination
	err := journal.Look(ctx, db, func(tx pgx.Tx) error { return e.runReadOnlyChecks(ctx, tx, options.Stuck) })
	if err != nil {
		return Report{}, err
	}
	if e.adoption != nil {
		options.WorkerURL = cmp.Or(options.WorkerURL, options.OwnURL)
	}
	if err := e.prove(ctx, db, options.WorkerURL); err != nil {
		return Report{}, err
	}
	return Report{
		Application: e.target.application, Database: e.target.database, At: e.target.now, Proof: e.proof, Findings: e.ordered(), Advice: e.advice,
	}, nil
}

// examination collects the findings of one call of Database.
type examination struct {
	target target
	// adoption is nil for a database with separate logins.
	adoption *lease.Adoption
	// vitals is nil unless the caller has read them in the same snapshot.
	vitals *journal.Vitals
	// timing is the profile of the live workers, which decides what counts as late.
	timing   timing.Timing
	proof    Proof
	findings []Finding
	advice   string
	// unfenced are the tables that may lack the guard, which the test of the fence leaves out.
	unfenced []string
}

// runReadOnlyChecks runs every check except the test of the fence.
func (e *examination) runReadOnlyChecks(ctx context.Context, tx pgx.Tx, stuck time.Duration) error {
	p := &e.target
	if err := tx.QueryRow(ctx, queries.Get("place")).Scan(&p.database, &p.started, &p.application, &p.schemaVersion, &p.legacyRights, &p.now); err != nil {
		return fmt.Errorf("examine database: %w", err)
	}
	if p.legacyRights {
		e.add(Finding{
			Check: LegacyRights, Severity: Warning, Object: p.application,
			Detail: "as in the first release, the API's login can read and write the journal and the service's tables, and the reader's can read them",
		})
	}
	peers, err := journal.ReadPeers(ctx, tx, p.application, "")
	if err != nil {
		return err
	}
	e.timing = peers.Timing()
	if e.adoption, err = lease.ReadAdoption(ctx, tx); err != nil {
		return err
	}
	if err := e.readAdvice(ctx, tx); err != nil {
		return err
	}
	if _, err := tx.Exec(ctx, queries.Get("before_checks")); err != nil {
		return fmt.Errorf("examine database: %w", err)
	}
	if err := e.runCheck(ctx, tx, GuardFunction, e.compareSchema); err != nil {
		return err
	}
	if err := e.runCheck(ctx, tx, UnguardedTable, e.readFaults); err != nil {
		return err
	}
	if err := e.runCheck(ctx, tx, Fence, e.readUnfencedPools); err != nil {
		return err
	}
	if err := e.runCheck(ctx, tx, UnendableSession, e.readUnendableLogins); err != nil {
		return err
	}
	if err := e.runCheck(ctx, tx, RetentionBehind, e.readDataSources); err != nil {
		return err
	}
	warning, err := journal.CatalogWarning(ctx, tx)
	if err != nil {
		e.add(Finding{Check: Catalog, Severity: Error, Object: journal.Schema, Detail: err.Error()})
	} else if warning != "" {
		e.add(Finding{Check: Catalog, Severity: Warning, Object: journal.Schema, Detail: warning, Remedy: "upgrade Kesita to a release that knows this catalog"})
	}
	return e.runQueryChecks(ctx, tx, err == nil || journal.CheckCatalog(reviewed.ForReading(ctx), tx) == nil, stuck)
}

// runQueryChecks runs the checks that are queries over the journal.
func (e *examination) runQueryChecks(ctx context.Context, tx pgx.Tx, hasJournal bool, stuck time.Duration) error {
	t := e.timing
	bounds := journal.Bounds{
		Overdue: t.TakeoverOverdue(),
		Stuck:   cmp.Or(stuck, t.StepExecute), Unsettled: t.HungWorkflow, Stall: t.BacklogStall(t.QueuePoll), Limit: maxFindings,
	}
	for _, c := range checks() {
		if !c.query {
			continue
		}
		if !hasJournal {
			e.add(Finding{Check: c.id, Severity: Error, Object: journal.Schema, Detail: "not checked: the journal cannot be read"})
			continue
		}
		err := e.runCheck(ctx, tx, c.id, func(ctx context.Context, tx pgx.Tx) error { return e.symptoms(ctx, tx, c, bounds) })
		if err != nil {
			return err
		}
	}
	return nil
}

// runCheck runs one check. If the check fails because the database lacks an object or a privilege
// that this release expects, that becomes a finding instead of an error.
func (e *examination) runCheck(ctx context.Context, tx pgx.Tx, id Check, check func(ctx context.Context, tx pgx.Tx) error) error {
	err := check(ctx, tx)
	switch pgerr.Of(err) {
	case pgerr.None:
		return nil
	case pgerr.SchemaMissing, pgerr.Permission:
		e.add(Finding{Check: id, Severity: Error, Object: e.target.application, Detail: "not checked: " + pgerr.Text(err)})
		_, err = tx.Exec(ctx, queries.Get("after_failed_check"))
		return err
	default:
		return err
	}
}

func (e *examination) symptoms(ctx context.Context, tx pgx.Tx, c check, bounds journal.Bounds) error {
	if c.id == FailedWorkflows {
		return e.failures(ctx, tx)
	}
	if c.id == RetentionBehind {
		return e.retention(ctx, tx)
	}
	if c.id == StrandedVersion && slices.ContainsFunc(e.findings, func(f Finding) bool { return f.Check == NoWorker }) {
		// Every version would be reported, which might prompt somebody to deploy an old one.
		return nil
	}
	list, err := journal.Symptoms(ctx, tx, string(c.id), bounds)
	if err != nil {
		return err
	}
	for _, s := range list {
		e.add(Finding{Check: c.id, Severity: Severity(s.Severity), Object: s.Object, Count: s.Count, AgeMS: max(0, s.AgeMS), Detail: s.Detail})
	}
	if len(list) > 0 && list[0].Total > int64(len(list)) {
		e.addMore(c.id, Severity(list[0].Severity), list[0].Total-int64(len(list)))
	}
	return nil
}

// addMore adds the finding that stands for those beyond maxFindings.
func (e *examination) addMore(id Check, severity Severity, more int64) {
	e.add(Finding{Check: id, Severity: severity, Object: More, Count: more, Detail: fmt.Sprintf("and %d more like these", more), Remedy: "the same as for the findings above"})
}

// failures adds one finding for each workflow name, with the first workflow that failed as its
// object.
func (e *examination) failures(ctx context.Context, tx pgx.Tx) (err error) {
	var list []journal.FailureCount
	if e.vitals != nil {
		list = e.vitals.Failures
	} else {
		list, err = journal.Failures(ctx, tx)
	}
	for _, f := range list {
		e.add(Finding{
			Check: FailedWorkflows, Severity: Warning, Object: f.Oldest, Count: f.Workflows, AgeMS: max(0, e.target.now.Sub(f.Since).Milliseconds()),
			Detail: fmt.Sprintf("workflows named %s that failed in the last day: %d", f.Name, f.Workflows),
		})
	}
	return err
}

// retention adds a finding if workflows have outlived their retention period.
func (e *examination) retention(ctx context.Context, tx pgx.Tx) error {
	lag, err := journal.ReadRetentionLag(ctx, tx, e.timing)
	if lag.Workflows > 0 {
		e.add(Finding{
			Check: RetentionBehind, Severity: Warning, Object: e.target.application, Count: lag.Workflows, AgeMS: lag.Overdue.Milliseconds(),
			Detail: fmt.Sprintf("finished workflows that are past the retention period of %s: at least %d", lag.Period, lag.Workflows),
		})
	}
	return err
}

// add adds a finding, with its check's remedy unless it has its own.
func (e *examination) add(f Finding) {
	i := slices.IndexFunc(checks(), func(c check) bool { return c.id == f.Check })
	if f.Severity != OK && f.Remedy == "" {
		f.Remedy = fill(e.adapted(checks()[i]).remedy, f.Object)
	}
	e.findings = append(e.findings, f)
}

// ordered returns the findings in the order of the checks. A check without findings gets one with
// the severity OK.
func (e *examination) ordered() []Finding {
	list := []Finding{}
	for _, c := range checks() {
		before := len(list)
		for _, f := range e.findings {
			if f.Check == c.id {
				list = append(list, f)
			}
		}
		if len(list) == before {
			list = append(list, Finding{Check: c.id, Severity: OK, Detail: e.adapted(c).ok})
		}
	}
	return list
}
