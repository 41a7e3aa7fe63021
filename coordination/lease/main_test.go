package lease_test

import (
	"bytes"
	"context"
	"log/slog"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/kesita/platform/coordination/lease"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/postgres"
)

func TestMain(m *testing.M) { os.Exit(postgres.Main(m, func() error { return goleak.Find() })) }

// The rules that can share a database: each has executors of its own.
func TestLease(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	for name, rule := range map[string]func(*testing.T, *fixture.Database){
		"ARenewalExtendsTheLease":                                aRenewalExtendsTheLease,
		"ASlowAnswerDoesNotExtendTheDeadline":                    aSlowAnswerDoesNotExtendTheDeadline,
		"AnExhaustedWorkerStillRenews":                           anExhaustedWorkerStillRenews,
		"ATerminatedConnectionIsReplaced":                        aTerminatedConnectionIsReplaced,
		"ASilentNetworkIsBoundedByTheAttempt":                    aSilentNetworkIsBoundedByTheAttempt,
		"TheLoopKeepsTheLeaseThroughAShortOutage":                theLoopKeepsTheLeaseThroughAShortOutage,
		"ALostLeaseIsReportedOnceAndNeverRenewedAgain":           aLostLeaseIsReportedOnceAndNeverRenewedAgain,
		"ReleaseEndsTheLeaseAndAbandonLeavesItToExpire":          releaseEndsTheLeaseAndAbandonLeavesItToExpire,
		"AnExecutorIsRegisteredWithItsBuildInItsOwnDatabaseOnly": anExecutorIsRegisteredWithItsBuildInItsOwnDatabaseOnly,
		"ACheckFailsWhenTheDatabaseIsAwayHoweverFreshTheLease":   aCheckFailsWhenTheDatabaseIsAwayHoweverFreshTheLease,
		"ACheckOfAnUnknownExecutorIsFenced":                      aCheckOfAnUnknownExecutorIsFenced,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			rule(t, d)
		})
	}
}

// limits are production's deadlines with a renewal every 2 s, because some tests wait for the loop. Validate would refuse an attempt
// that is longer than the interval, but these tests have no watchdog that depends on it.
func limits() timing.Timing {
	l := fixture.ShortPolls()
	l.Renew = 2 * time.Second
	return l
}

// holder is one executor with its lease, its way to the database and what it was told.
type holder struct {
	*lease.Lease
	id      uuid.UUID
	db      *fixture.Database
	control *pgxpool.Pool
	owner   *pgx.Conn
	renewed atomic.Pointer[time.Time]
	lost    atomic.Int32
	log     bytes.Buffer
}

// prepare returns a holder without a lease, and the configuration to acquire one over url.
func prepare(t *testing.T, d *fixture.Database, url string) (*holder, lease.Config) {
	t.Helper()
	h := &holder{id: uuid.New(), db: d, owner: d.Connect(t, d.OwnerURL)}
	config, err := lease.Identity{ExecutorID: h.id, Timing: limits()}.PoolConfig(url, 2)
	require.NoError(t, err)
	h.control, err = pgxpool.NewWithConfig(context.Background(), config)
	require.NoError(t, err)
	t.Cleanup(h.control.Close)
	return h, lease.Config{
		Owner:  lease.Owner{ExecutorID: h.id, Application: fixture.Application, Version: fixture.Version, BuildVersion: "1.2", BuildRevision: "abc"},
		Timing: limits(), Connection: config.ConnConfig.Copy(), Control: h.control,
		Log:     event.New(event.JSON(&h.log, slog.LevelDebug)),
		Renewed: func(sent time.Time) { h.renewed.Store(&sent) },
		Lost:    func(error) { h.lost.Add(1) },
	}
}

func acquire(t *testing.T, d *fixture.Database, url string) *holder {
	t.Helper()
	h, config := prepare(t, d, url)
	var err error
	h.Lease, err = lease.Acquire(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(func() { h.Abandon(context.Background()) })
	return h
}

// through is a worker's URL that leads through a proxy.
func through(t *testing.T, d *fixture.Database, p *proxy) string {
	t.Helper()
	u, err := url.Parse(d.WorkerURL)
	require.NoError(t, err)
	u.Host = p.address()
	return u.String()
}

type row struct {
	State              string
	Heartbeat, Expires time.Time
}

func (h *holder) row(t require.TestingT) (r row) {
	require.NoError(t, h.owner.QueryRow(context.Background(), `select state, heartbeat_at, expires_at
		from workflow_coordination.executor where executor_id = $1`, h.id).Scan(&r.State, &r.Heartbeat, &r.Expires))
	return r
}

func (h *holder) exec(t *testing.T, sql string) {
	t.Helper()
	_, err := h.owner.Exec(t.Context(), strings.ReplaceAll(sql, "$id", "'"+h.id.String()+"'"))
	require.NoError(t, err)
}
