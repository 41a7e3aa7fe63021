package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/internal/dburl"
	"github.com/kesita/platform/internal/startup"
)

// The lease lengths and transaction limits, in milliseconds, of the temporary executors that test
// the fence. The longest lease outlasts any test, and the shortest is the least that the registry
// accepts.
const (
	longestLease  = 3_600_000
	longestWrite  = longestLease - 1
	shortestLease = 100
	shortestWrite = 1
)

// codeTooOld is the guard's SQLSTATE for a transaction that is too old. pgerr classifies it as
// transient, because a retry can succeed.
const codeTooOld = "KF004"

// failure is one write that had the wrong outcome.
type failure struct{ kind, persona, verdict, level string }

// codeAdmitted is the SQLSTATE with which the query try_writes reports a write that was not
// refused.
const codeAdmitted = "KF000"

// writeAnswer is the outcome of one write.
type writeAnswer struct{ Table, Kind, Code, Message string }

// persona is an identity under which writes are tried. want is the SQLSTATE that they must fail
// with, or empty if they must be admitted.
type persona struct {
	name, want string
	// identity is the session's executor ID, or nil if the setting was never set.
	identity *string
}

// errNotProven is the reason why the fence could not be tested.
type errNotProven string

func (e errNotProven) Error() string { return string(e) }

// errLocked is the name of a table whose lock stopped the test.
type errLocked string

func (e errLocked) Error() string { return "table " + string(e) + " is locked by another session" }

// lockedTable returns the finding for a locked table, with the sessions that hold the lock if they
// are visible.
func lockedTable(ctx context.Context, db journal.Beginner, table errLocked) Finding {
	f := Finding{
		Check: Fence, Severity: Error, Object: string(table), Detail: "not proven: " + table.Error(),
		Remedy: "workers wait for that lock too: end its transaction, then run this again",
	}
	var lockers []journal.Locker
	err := journal.Look(ctx, db, func(tx pgx.Tx) (err error) {
		lockers, err = journal.Lockers(ctx, tx, string(table))
		return err
	})
	if err == nil && len(lockers) > 0 {
		f.Detail += ": " + Sessions(lockers)
	}
	return f
}

// prove tests the fence. It tries every write under every identity, at both isolation levels that
// the SDK uses, and rolls everything back.
func (e *examination) prove(ctx context.Context, db journal.Beginner, workerURL string) error {
	if workerURL == "" {
		e.add(Finding{
			Check: Fence, Severity: Warning, Object: e.target.application, Remedy: "run it again with a worker's database URL",
			Detail: "not proven: no worker login was given (--worker-url or WORKER_DATABASE_URL)",
		})
		return nil
	}
	failures := map[string][]failure{}
	var err error
	if e.adoption != nil {
		err = e.proveSessions(ctx, workerURL)
	} else if err = e.proveAt(ctx, workerURL, pgx.ReadCommitted, failures); err == nil {
		err = e.proveAt(ctx, workerURL, pgx.RepeatableRead, failures)
	}
	var notProven errNotProven
	var table errLocked
	switch {
	case err == nil:
		e.proof.Made = true
	case errors.As(err, &table):
		e.proof = Proof{Login: e.proof.Login}
		e.add(lockedTable(ctx, db, table))
	case errors.As(err, &notProven), pgerr.Of(err) != pgerr.Outage && ctx.Err() == nil:
		e.proof = Proof{Login: e.proof.Login}
		e.add(Finding{
			Check: Fence, Severity: Error, Object: e.target.application, Detail: "not proven: " + pgerr.Text(err),
			Remedy: "fix this error or the worker's database URL, and run the check again; the fence has not been tested",
		})
	default:
		return fmt.Errorf("prove the fence: %w", err)
	}
	for _, table := range slices.Sorted(maps.Keys(failures)) {
		list := failures[table]
		e.add(Finding{Check: Fence, Severity: Error, Object: table, Count: int64(len(list)), Detail: describe(list)})
	}
	return nil
}

func (e *examination) proveAt(ctx context.Context, workerURL string, level pgx.TxIsoLevel, failures map[string][]failure) error {
	conn, err := e.connect(ctx, workerURL)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }() // there is nothing to commit
	if err := e.checkWorkerSession(ctx, conn); err != nil {
		return err
	}
	tx, err := conn.BeginTx(ctx, pgx.TxOptions{IsoLevel: level})
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback(context.WithoutCancel(ctx)) }() // closing the session also rolls back
	if _, err := tx.Exec(ctx, queries.Get("leave_out"), e.unfenced); err != nil {
		return err
	}
	p := trial{ctx: ctx, tx: tx, application: e.target.application, tables: map[string]bool{}, failures: failures, level: level}
	if err := p.run(); err != nil {
		return err
	}
	e.proof.Tables = len(p.tables)
	e.proof.Refusals += p.refusals
	return nil
}

func (e *examination) connect(ctx context.Context, url string) (*pgx.Conn, error) {
	t := e.timing
	config, err := dburl.Parse(url)
	if err != nil {
		return nil, errNotProven("the worker's database URL is not valid")
	}
	if err := lease.CheckTransport(config); err != nil && e.adoption == nil {
		return nil, err
	}
	config.ConnectTimeout = cmp.Or(config.ConnectTimeout, timing.CommandConnect)
	config.RuntimeParams["application_name"] = "kesita-doctor"
	startup.Set(config, "statement_timeout", strconv.FormatInt(t.Statement.Milliseconds(), 10))
	startup.Set(config, "lock_timeout", strconv.FormatInt(t.RowLock.Milliseconds(), 10))
	return startup.Connect(ctx, config)
}

// checkWorkerSession checks that conn is connected to the examined database, has a worker login,
// and does not already carry an executor's ID.
func (e *examination) checkWorkerSession(ctx context.Context, conn *pgx.Conn) error {
	var other target
	err := conn.QueryRow(ctx, queries.Get("place")).Scan(&other.database, &other.started, &other.application, &other.schemaVersion, &other.legacyRights, &other.now)
	if err != nil {
		return err
	}
	if other.database != e.target.database || !other.started.Equal(e.target.started) {
		return errNotProven("the worker's database URL leads to another database: " + other.database)
	}
	var listed bool
	var identity string
	if err := conn.QueryRow(ctx, queries.Get("session")).Scan(&e.proof.Login, &listed, &identity); err != nil {
		return err
	}
	switch {
	case !listed:
		return errNotProven("login " + e.proof.Login + " is not in the list of worker logins, so the fence does not apply to it")
	case identity != "":
		return errNotProven("sessions of login " + e.proof.Login + " begin with an executor's identity")
	}
	return nil
}

// trial is one transaction in which the personas try to write.
type trial struct {
	ctx         context.Context // a trial lasts for only one call
	tx          pgx.Tx
	application string
	tables      map[string]bool // the tables that the worker may write
	failures    map[string][]failure
	refusals    int
	level       pgx.TxIsoLevel
}

// run registers an executor in each state of a lease, and tries the writes as each of them. The
// executors exist only in this transaction.
func (s *trial) run() error {
	live, slow, released, expired := uuid.New(), uuid.New(), uuid.New(), uuid.New()
	// This comes first, because a setting that has been set can never be unset again.
	if err := s.try(persona{"no identity", "KF003", nil}); err != nil {
		return err
	}
	for _, x := range []struct {
		id           uuid.UUID
		lease, write int
	}{{live, longestLease, longestWrite}, {slow, longestLease, shortestWrite}, {released, longestLease, longestWrite}, {expired, shortestLease, shortestWrite}} {
		if _, err := s.tx.Exec(s.ctx, queries.Get("register"), x.id, s.application, x.lease, x.write); err != nil {
			return err
		}
	}
	var over bool
	if err := s.tx.QueryRow(s.ctx, queries.Get("release"), released).Scan(&over); err != nil || !over {
		return errors.Join(err, notProvenIf(!over, "an executor could not be released"))
	}
	if err := s.tx.QueryRow(s.ctx, queries.Get("expire"), expired).Scan(nil, &over); err != nil || !over {
		return errors.Join(err, notProvenIf(!over, "a lease did not expire"))
	}
	for _, p := range []persona{
		newPersona("an empty identity", "KF003", ""), newPersona("garbage as identity", "KF003", "not-an-executor"),
		newPersona("an unknown executor", "KF003", uuid.NewString()), newPersona("an expired executor", "KF001", expired.String()),
		newPersona("a released executor", "KF002", released.String()), newPersona("a transaction that is too long", codeTooOld, slow.String()),
		newPersona("a valid executor", "", live.String()),
	} {
		if err := s.try(p); err != nil {
			return err
		}
	}
	// The session is still the valid executor, which it must be because a takeover is a write too.
	if err := s.tx.QueryRow(s.ctx, queries.Get("revoke"), live, expired).Scan(&over); err != nil || !over {
		return errors.Join(err, notProvenIf(!over, "an expired executor could not be revoked"))
	}
	return s.try(newPersona("a revoked executor", "KF002", expired.String()))
}

func newPersona(name, want, identity string) persona { return persona{name, want, &identity} }

func notProvenIf(failed bool, why string) error {
	if failed {
		return errNotProven(why)
	}
	return nil
}

// try makes every write as one persona, and records the wrong outcomes.
func (s *trial) try(p persona) error {
	if p.identity != nil {
		if _, err := s.tx.Exec(s.ctx, queries.Get("identify"), *p.identity); err != nil {
			return err
		}
	}
	if _, err := s.tx.Exec(s.ctx, queries.Get("try_writes")); err != nil {
		return err
	}
	rows, err := s.tx.Query(s.ctx, queries.Get("answers"))
	if err != nil {
		return err
	}
	answers, err := pgx.CollectRows(rows, pgx.RowToStructByPos[writeAnswer])
	if err != nil {
		return err
	}
	for _, a := range answers {
		s.tables[a.Table] = true
		got := a.Code
		if got == codeAdmitted {
			got = ""
		}
		refusal := &pgconn.PgError{Code: a.Code, Message: a.Message}
		switch {
		case got == p.want && p.want != "":
			s.refusals++
		case got == p.want:
		case got != "" && got != codeTooOld && pgerr.Of(refusal) == pgerr.Transient: // says nothing about the guard
			return errLocked(a.Table)
		default:
			s.failures[a.Table] = append(s.failures[a.Table], failure{a.Kind, p.name, verdict(got, p.want), string(s.level)})
		}
	}
	return nil
}

func verdict(got, want string) string {
	switch {
	case got == "":
		return "let through"
	case want == "":
		return "refused with " + got
	}
	return "answered with " + got + " instead of " + want
}

// longestDescription is the maximum number of groups of failures that are described for one table.
const longestDescription = 3

// group is a set of failures on one table that differ only in the persona.
type group struct {
	kinds, levels, personas []string
	verdict                 string
}

// describe summarises the failures on one table. It first collects the failed writes of each
// persona, and then merges the personas that have the same ones.
func describe(list []failure) string {
	groups := groupFailures(list)
	var parts []string
	for _, g := range groups[:min(longestDescription, len(groups))] {
		text := strings.Join(g.kinds, ", ") + " by " + strings.Join(g.personas, ", ") + " was " + g.verdict
		if len(g.levels) == 1 {
			text += " at " + g.levels[0]
		}
		parts = append(parts, text)
	}
	if more := len(groups) - longestDescription; more > 0 {
		parts = append(parts, fmt.Sprintf("and %d more kinds of failure", more))
	}
	return strings.Join(parts, "; ")
}

func groupFailures(list []failure) []group {
	var single, merged []group
	for _, f := range list {
		i := slices.IndexFunc(single, func(g group) bool { return g.personas[0] == f.persona && g.verdict == f.verdict })
		if i < 0 {
			i, single = len(single), append(single, group{personas: []string{f.persona}, verdict: f.verdict})
		}
		single[i].kinds, single[i].levels = appendUnique(single[i].kinds, f.kind), appendUnique(single[i].levels, f.level)
	}
	for _, one := range single {
		i := slices.IndexFunc(merged, func(g group) bool {
			return g.verdict == one.verdict && slices.Equal(g.kinds, one.kinds) && slices.Equal(g.levels, one.levels)
		})
		if i < 0 {
			merged = append(merged, one)
			continue
		}
		merged[i].personas = append(merged[i].personas, one.personas...)
	}
	return merged
}

func appendUnique(list []string, one string) []string {
	if slices.Contains(list, one) {
		return list
	}
	return append(list, one)
}
