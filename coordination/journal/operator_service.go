package journal

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
)

const serviceQueries queryFile = "sql/operator_service_queries.sql"

// NoteService records whether this executor's service has a hook that an operator's retry must
// call; see Operator.Reopens.
func (j *Journal) NoteService(ctx context.Context, reopens bool) error {
	if _, err := j.control.Exec(ctx, serviceQueries.Get("note"), j.executor, reopens); err != nil {
		return fmt.Errorf("record the service's hooks: %w", err)
	}
	return nil
}

// Service describes the service that owns a database. Every login can read it.
type Service struct {
	Application string
	// HasSchema reports whether the schema that ReadService was asked about exists.
	HasSchema bool
	// ClientAllowed reports whether the login may call the functions behind workflow.Client.
	ClientAllowed bool
	// Described reports whether the coordination schema is new enough for Versions.
	Described bool
}

// ReadService returns the service that owns the database. It fails if the database was never
// migrated.
func ReadService(ctx context.Context, db Connection, schema string) (s Service, err error) {
	err = db.QueryRow(ctx, serviceQueries.Get("identity"), schema).Scan(&s.Application, &s.HasSchema, &s.ClientAllowed, &s.Described)
	if err != nil {
		return s, fmt.Errorf("read the database's service: %w", err)
	}
	return s, nil
}

// Version is a compatibility version whose workers have launched.
type Version struct {
	Name string
	// Living reports whether one of its workers has a valid lease.
	Living bool
	// Workflows and Queues are the sorted names that the version's live workers have registered. If
	// none is alive, they are those of its last worker.
	Workflows, Queues []string
}

// Versions lists the versions, newest first. It works only if Service.ClientAllowed and
// Service.Described are true.
func Versions(ctx context.Context, db Connection) ([]Version, error) {
	list, err := rows[Version](ctx, db, serviceQueries.Get("versions"))
	if err != nil {
		return nil, fmt.Errorf("list versions: %w", err)
	}
	return list, nil
}

// SDKWorkflows returns the names of the workflows of dbos.RegisterWorkflow, for each version whose
// workers use coordination.NewContext. The names are those of SDKName. It needs
// Service.ClientAllowed, and returns nothing if the coordination schema is too old to tell.
func SDKWorkflows(ctx context.Context, db Connection) (byVersion map[string][]string, err error) {
	var listed bool
	if err = db.QueryRow(ctx, serviceQueries.Get("lists_sdk_workflows")).Scan(&listed); err == nil && listed {
		err = db.QueryRow(ctx, serviceQueries.Get("sdk_workflows")).Scan(&byVersion)
	}
	if err != nil {
		return nil, fmt.Errorf("list the SDK's workflows: %w", err)
	}
	return byVersion, nil
}

// Hook says whether a service has a hook, as far as the database knows.
type Hook string

// The values of Hook.
const (
	HookPresent Hook = "present"
	HookAbsent  Hook = "absent"
	// HookUnknown means that a relevant worker runs an older release, which does not record its
	// hooks.
	HookUnknown Hook = "unknown"
	// HookNoWorker means that no worker has ever registered.
	HookNoWorker Hook = "no_worker"
)

// Reopens reports whether the service has a hook that must run in the same transaction as a retry
// of the given workflows. The answer is based on what the latest workers recorded.
func (o Operator) Reopens(ctx context.Context, workflowIDs []string) (hook Hook, err error) {
	if err := checkIDs(workflowIDs...); err != nil {
		return HookUnknown, err
	}
	service, err := ReadService(ctx, o.db, "")
	if err != nil || !service.Described {
		return HookUnknown, err
	}
	if err := o.db.QueryRow(ctx, serviceQueries.Get("reopens"), workflowIDs).Scan(&hook); err != nil {
		return HookUnknown, fmt.Errorf("read the service's hooks: %w", err)
	}
	return hook, nil
}

// LockSetAside locks a workflow until the operator's transaction ends, and returns how it is set
// aside: quarantined, parked or held. It returns "" for any other workflow, and for an unknown ID.
func (o Operator) LockSetAside(ctx context.Context, workflowID string) (kind string, err error) {
	if err := checkIDs(workflowID); err != nil {
		return "", err
	}
	err = o.db.QueryRow(ctx, serviceQueries.Get("lock_set_aside"), workflowID).Scan(&kind)
	if err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return "", fmt.Errorf("lock workflow: %w", err)
	}
	return kind, nil
}

// Unpark puts a parked workflow back into its queue. Unlike Retry, it does not reset the attempts.
// It returns false if the workflow is not parked. The operator's connection must be a transaction.
func (o Operator) Unpark(ctx context.Context, workflowID string) (done bool, err error) {
	if kind, err := o.LockSetAside(ctx, workflowID); err != nil || kind != "parked" {
		return false, err
	}
	switch err := o.db.QueryRow(ctx, serviceQueries.Get("unpark"), workflowID).Scan(nil, nil); {
	case errors.Is(err, pgx.ErrNoRows):
		return false, nil
	case err != nil:
		return false, fmt.Errorf("unpark workflow: %w", err)
	}
	return true, nil
}
