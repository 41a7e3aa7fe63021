package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/coordination/journal"
)

const queries queryFile = "executors.sql"

type executorsCommands struct {
	List   executorsCommand       `cmd:"" default:"withargs" help:"List the leases of the workers, the most recently renewed first."`
	Revoke revokeCommand          `cmd:"" help:"Revoke a worker's lease, so that other workers take over its workflows. Needs the owner's login."`
	Adopt  adoptCommand           `cmd:"" help:"Have the workers take over the workflows of an executor ID that never had a lease. Needs the owner's login."`
	Signal executorsSignalCommand `cmd:"" hidden:"" help:"Send a signal to the worker in this container."`
}

type executorsCommand struct {
	DatabaseFlags
	Limit atMost `default:"50" help:"The largest number of leases of one database. Ended ones stay for ever."`
}

// executors is what the command prints.
type executors struct {
	Executors []executor `json:"executors"`
	// More: there are others, beyond the limit.
	More bool `json:"more"`
}

type executor struct {
	ApplicationName    string    `json:"application_name"`
	ApplicationVersion string    `json:"application_version"`
	ExecutorID         uuid.UUID `json:"executor_id"`
	// State is what the table says: active, released or revoked.
	State string `json:"state"`
	// Expired: the database's clock is past expires_at. An active lease that expired waits for a peer to revoke it.
	Expired      bool       `json:"expired"`
	HeartbeatAt  time.Time  `json:"heartbeat_at"`
	ExpiresAt    time.Time  `json:"expires_at"`
	ReleasedAt   *time.Time `json:"released_at"`
	RevokedAt    *time.Time `json:"revoked_at"`
	BuildVersion string     `json:"build_version"`
	// Host and ProcessID say where it runs; on Container Apps the host is the replica. Empty and 0 before its launch.
	Host      string `json:"host"`
	ProcessID int    `json:"process_id"`
	// HeartbeatAgeMS is the time since the last renewal by the database's clock, in milliseconds.
	HeartbeatAgeMS int64 `json:"heartbeat_age_ms"`
}

// Run implements kong's command.
func (c executorsCommand) Run(ctx context.Context, s *Session) error {
	places, err := c.places(s)
	if err != nil {
		return err
	}
	found := &executors{Executors: []executor{}}
	return s.Collect(ctx, places, found, func(_ Place, pool *pgxpool.Pool) error {
		all, err := c.read(ctx, pool)
		some, more := cut(all, c.Limit)
		found.Executors, found.More = append(found.Executors, some...), found.More || more
		return err
	})
}

func (c executorsCommand) read(ctx context.Context, pool *pgxpool.Pool) ([]executor, error) {
	rows, err := pool.Query(ctx, queries.Get("executors"), c.Limit+1)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, func(row pgx.CollectableRow) (executor, error) {
		var e executor
		var now time.Time
		err := row.Scan(&e.ApplicationName, &e.ApplicationVersion, &e.ExecutorID, &e.State, &e.HeartbeatAt, &e.ExpiresAt,
			&e.ReleasedAt, &e.RevokedAt, &e.BuildVersion, &e.Host, &e.ProcessID, &now)
		e.Expired = now.After(e.ExpiresAt)
		e.HeartbeatAgeMS = now.Sub(e.HeartbeatAt).Milliseconds()
		return e, err
	})
}

func (e executors) WriteText(out io.Writer) {
	if len(e.Executors) == 0 {
		_, _ = fmt.Fprintln(out, "no executor ever registered here")
		return
	}
	_, _ = fmt.Fprintln(out, "EXECUTOR\tAPPLICATION\tVERSION\tSTATE\tRENEWED\tEXPIRES\tHOST\tPROCESS")
	for _, one := range e.Executors {
		state, expires, where := one.State, "-", "-\t-"
		if one.ProcessID != 0 {
			where = fmt.Sprintf("%s\t%d", Printable(cmp.Or(one.Host, "-")), one.ProcessID)
		}
		left := one.ExpiresAt.Sub(one.HeartbeatAt) - time.Duration(one.HeartbeatAgeMS)*time.Millisecond
		switch {
		case state == "active" && one.Expired:
			state, expires = "active, expired", age(-left)+" ago"
		case state == "active":
			expires = "in " + age(left)
		}
		_, _ = fmt.Fprintf(out, "%s\t%s\t%s\t%s\t%s ago\t%s\t%s\n", one.ExecutorID, Printable(one.ApplicationName), Printable(one.ApplicationVersion),
			state, age(time.Duration(one.HeartbeatAgeMS)*time.Millisecond), expires, where)
	}
	tellMore(out, e.More)
}

type revokeCommand struct {
	OwnerFlags
	Force bool       `help:"Revoke it although it is alive: its process ends by itself. Or bury it although the registry does not know it."`
	Yes   bool       `help:"Accepted, as by the other commands that change something. This one needs no confirmation."`
	ID    executorID `arg:"" name:"executor-id" help:"ID of the executor; see ${program} executors."`
}

// executorID is an argument that says what it should have been.
type executorID struct{ uuid.UUID }

// UnmarshalText implements kong's way to read an argument.
func (e *executorID) UnmarshalText(text []byte) error {
	if len(text) == 0 {
		return errors.New("it is empty: is a variable not set? kesita executors lists the IDs")
	}
	if err := e.UUID.UnmarshalText(text); err != nil {
		return fmt.Errorf("%q is no ID of an executor; kesita executors lists them in full", text)
	}
	return nil
}

// revoked is what the command prints.
type revoked struct {
	inspect.Revocation
	// Was is what the registry said before: live, expired, released, revoked or unregistered.
	Was string `json:"was"`
}

// Run implements kong's command.
func (c revokeCommand) Run(ctx context.Context, s *Session) error {
	known, err := c.seek(ctx, s, func(pool *pgxpool.Pool) (known bool, err error) {
		bar := s.progress("waiting for its transactions")
		done, err := inspect.Revoke(ctx, pool, c.ID.UUID, c.Force)
		bar.finish()
		switch {
		case errors.Is(err, inspect.ErrUnknown):
			return false, nil
		case errors.Is(err, inspect.ErrBusy), lockedOut(err):
			return true, busy(ctx, pool, err)
		case err != nil:
			return true, unrevoked(done, err)
		}
		return true, s.Print(revoked{done, was(done.Before)})
	})
	if known || err != nil {
		return err
	}
	return Refused(fmt.Errorf("%w; kesita executors lists those that are known", inspect.ErrUnknown))
}

// unrevoked says why an executor was not revoked, and what would do it.
func unrevoked(done inspect.Revocation, err error) error {
	switch {
	case errors.Is(err, inspect.ErrLive):
		return Refused(fmt.Errorf("%w: %s; --force revokes it all the same, and its process ends by itself", err, portrait(done.Before)))
	case errors.Is(err, inspect.ErrUnregistered):
		return Refused(fmt.Errorf("%w; when no such process runs any more, --force takes their work over", err))
	case errors.Is(err, journal.ErrMixedWork):
		return Refused(err)
	}
	return err
}

// lockNotAvailable is the SQLSTATE of a lock that was not had in time.
const lockNotAvailable = "55P03"

// lockedOut: a lock was waited for as long as one may.
func lockedOut(err error) bool {
	var told *pgconn.PgError
	return errors.As(err, &told) && told.Code == lockNotAvailable
}

// busy says who locks the lease row: the executor's own sessions let others read it, or were ended.
func busy(ctx context.Context, pool *pgxpool.Pool, err error) error {
	then := "it is expired and its writes are refused; scans go on trying to move its work"
	if !errors.Is(err, inspect.ErrBusy) {
		then = "nothing was changed"
	}
	return fault{fmt.Errorf("%w%s: %s", inspect.ErrBusy, lockedBy(ctx, pool, journal.LeaseTable), then), ExitFailedWork}
}

// portrait is what a person should know before using force.
func portrait(l *journal.LeaseRow) string {
	return fmt.Sprintf("%s %s (build %s), registered %s ago, renewed %s ago, pending workflows: %d", l.Application, l.Version,
		cmp.Or(l.BuildVersion, "unknown"), age(l.Now.Sub(l.RegisteredAt)), age(l.Now.Sub(l.HeartbeatAt)), l.Pending)
}

func was(l *journal.LeaseRow) string {
	switch {
	case l == nil:
		return "unregistered"
	case l.Live:
		return "live"
	case l.State == "active":
		return "expired"
	}
	return l.State
}

func (r revoked) WriteText(out io.Writer) {
	_, _ = fmt.Fprintf(out, "executor\t%s, was %s, is revoked\n", r.ExecutorID, r.Was)
	_, _ = fmt.Fprintf(out, "workflows\t%d re-enqueued, %d held back, %d quarantined\n", r.Reenqueued, r.Held, len(r.Quarantined))
	if r.SessionsEnded > 0 {
		_, _ = fmt.Fprintf(out, "sessions\t%d were told to end: a transaction did not\n", r.SessionsEnded)
	}
	if len(r.Quarantined) > 0 {
		_, _ = fmt.Fprintf(out, "quarantined\t%s\n", Printable(strings.Join(r.Quarantined, " ")))
	}
	if len(r.LastChance) > 0 {
		_, _ = fmt.Fprintf(out, "last attempt\t%s\n", Printable(strings.Join(r.LastChance, " ")))
	}
}

type adoptCommand struct {
	OwnerFlags
	Yes   bool   `help:"Do it: nothing runs under that name any more."`
	Owner string `arg:"" help:"Name that ${program} doctor shows as foreign_owner, in every database that has it."`
}

// Run implements kong's command.
func (c adoptCommand) Run(ctx context.Context, s *Session) error {
	if !c.Yes {
		return Refused(errors.New("its work runs twice if that process is alive: make sure that it is not, and add --yes"))
	}
	var known bool
	_, err := c.seek(ctx, s, func(pool *pgxpool.Pool) (bool, error) {
		done, err := journal.NewOperator(pool).Adopt(ctx, c.Owner)
		known = known || done
		return false, err
	})
	switch {
	case known:
		return errors.Join(s.Print(Facts{"adopted": c.Owner}), err)
	case err != nil:
		return err
	}
	return Refused(errors.New("this owner has no pending work, or work of several applications or versions"))
}
