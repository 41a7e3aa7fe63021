package inspect

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/internal/reviewed"
)

// Survey is a snapshot of everything that a person on call needs to know about one database.
type Survey struct {
	journal.Vitals
	// Findings are the warnings and errors that Database reports, without its test of the fence.
	Findings []Finding
	// Groups are the first 50 groups that Unfinished returns.
	Groups []Group
	// Waiters are the 20 workflows that have been set aside for longest.
	Waiters []journal.Waits
	// Alerts is what the console's metrics need in addition, for the alert rules.
	Alerts journal.AlertState
	// NeededWorkers is the result of journal.NeededWorkers.
	NeededWorkers int64
}

const surveyedWaiters = 20

// TakeSurvey reads the unfinished work and the latest takeovers. It needs the same login, and
// returns the same errors, as Workflow.
func TakeSurvey(ctx context.Context, db journal.Beginner) (Survey, error) {
	var s Survey
	err := journal.Look(ctx, db, func(tx pgx.Tx) (err error) {
		if err := journal.CheckCatalog(reviewed.ForReading(ctx), tx); err != nil {
			return err
		}
		if s.Vitals, err = journal.ReadVitals(ctx, tx); err != nil {
			return err
		}
		e := examination{vitals: &s.Vitals}
		if err := e.runReadOnlyChecks(ctx, tx, 0); err != nil {
			return err
		}
		s.Findings = slices.DeleteFunc(e.ordered(), func(f Finding) bool { return f.Severity == OK })
		if s.Groups, err = explainGroups(ctx, tx, s.Failures, maxFindings); err != nil {
			return err
		}
		if s.Waiters, err = journal.Waiters(ctx, tx, surveyedWaiters); err != nil {
			return err
		}
		if s.Alerts, err = journal.ReadAlertState(ctx, tx); err != nil {
			return err
		}
		s.NeededWorkers, err = journal.NeededWorkers(ctx, tx)
		return err
	})
	if err != nil {
		return Survey{}, err
	}
	return s, nil
}
