package console

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/coordination/journal"
)

func TestEachCauseAndEachCheckHasItsWords(t *testing.T) {
	t.Parallel()
	for _, cause := range inspect.Causes() {
		assert.NotZero(t, causes()[cause], cause)
	}
	for _, check := range inspect.Checks() {
		assert.NotZero(t, symptoms()[check], check)
	}
}

func TestASilentDatabaseIsToldInPlainWords(t *testing.T) {
	t.Parallel()
	m := unread("shop", fmt.Errorf("begin: %w", context.DeadlineExceeded))
	assert.Equal(t, "The database of shop does not answer", m.Title)
	assert.Equal(t, "The console has waited for it in vain.", m.Why)
}

func TestIncident_AdvisesByTheFaultAndOffersNoRetryOfUnrelatedFailures(t *testing.T) {
	t.Parallel()
	declined := failures{reasons: []journal.Reason{{Name: "order", Step: "charge", First: "declined", Workflows: 2}}}
	for fault, want := range map[string]string{
		"bank.example answered 401":     "the key for bank.example",
		"bank.example answered 429":     "the quota at bank.example",
		"bank.example did not answer":   "the calls to bank.example",
		"another system did not answer": "Read the error",
		ownError + howToSee:             "Read the error",
	} {
		var r Reading
		r.Retries = []journal.RetryGroup{{Name: "order", Example: "pay", Workflows: 30, RetryingStep: journal.RetryingStep{Step: "charge", Fault: fault}}}
		m := r.incident(inspect.Finding{Object: "order"}, declined)
		assert.Contains(t, m.Do, want)
		assert.Equal(t, "kesita workflows --state retrying", m.Command)
	}
}

func TestIncident_OffersNoRetryOfTimeouts(t *testing.T) {
	t.Parallel()
	late := failures{reasons: []journal.Reason{{Name: "order", Fault: timedOut, First: "late", Workflows: 9}}}
	m := Reading{}.incident(inspect.Finding{Object: "order"}, late)
	assert.Contains(t, m.Do, "hangs")
	assert.Equal(t, "kesita workflows --like late", m.Command)
}
