// Package corpus is the corpus service, and applications do not need it unless they call that service. Its jobs read a source - a
// file, a folder, a bucket, a web page - and make its texts searchable. This root assembles: the way to the bytes is in source, to
// plain text in worker/document, to passages in split, to their words in words, the tables and the search in index.
//
// An application calls Submit, index.Status, index.Faults, index.Cancel and index.Search with the API's login, and index.Remove with the
// owner's. Each takes a pool or the application's own transaction.
//
// A document that cannot be indexed is refused with its reason and the job goes on; a job fails when nothing could be indexed, and
// its workflow with it. A fault of the platform is neither: it is waited out, or a peer goes on.
package corpus

import "embed"

// Application and Version name the service in its database and its journal.
const (
	Application = "kesita-corpus"
	Version     = "kesita-corpus-v1"
)

const (
	// Queue is the business queue of the corpus.
	Queue = "corpus-index"
	// Workflow is the name of the workflow of a job.
	Workflow = "corpus.index"
	// RetentionWorkflow deletes finished jobs, once a day.
	RetentionWorkflow = "corpus.retention"
)

// Migrations holds the directory "migrations": what the corpus' database has beyond the shared coordination schema.
//
//go:embed migrations/*.sql
var Migrations embed.FS

// Input is what the workflow gets. It is the only place that has the query of a web source.
type Input struct {
	JobID  string `json:"job_id"`
	Source string `json:"source"`
}

// WorkflowID is the ID of the workflow that works on the job: one job, one workflow.
func (in Input) WorkflowID() string { return workflowPrefix + in.JobID }

const workflowPrefix = "corpus/"
