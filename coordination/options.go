package coordination

import (
	"cmp"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5/pgxpool"
	"go.opentelemetry.io/otel/trace"

	"github.com/kesita/platform/coordination/internal/early"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/timing"
)

// Option changes the [Config] that [NewContext] derives from the SDK's configuration. Set the
// application, its version and the database in dbos.Config: NewContext refuses an Option that
// changes them, and a nil Option.
type Option func(*Config)

// WithRetention deletes finished workflows after this period; see [Config.Retention]. This includes
// workflows that ended before the application began to use Kesita. By default, no workflow is
// deleted.
func WithRetention(period time.Duration) Option { return func(c *Config) { c.Retention = period } }

// WithTiming replaces the default durations, timing.Production(). Timing.Retention has no effect
// here; use [WithRetention].
func WithTiming(t timing.Timing) Option { return func(c *Config) { c.Timing = t } }

// WithoutEarlyTakeover makes peers wait for this process's lease to expire, even when all its
// database sessions have ended; see [Config.NoEarlyTakeover].
func WithoutEarlyTakeover() Option { return func(c *Config) { c.NoEarlyTakeover = true } }

// WithQueues declares queues for the workflows of package workflow; see [Config.Queues]. Kesita
// sets the concurrency limits of these queues. It never changes the limits of a queue that is
// registered only with dbos.RegisterQueue.
func WithQueues(queues ...Queue) Option {
	return func(c *Config) { c.Queues = append(c.Queues, queues...) }
}

// WithDrainTime sets how long [Drain] lets running steps finish, in place of the variable
// KESITA_DRAIN_TIME; see [Config.DrainTime]. 0 switches the drain off.
func WithDrainTime(d time.Duration) Option {
	if d == 0 {
		d = NoDrain
	}
	return func(c *Config) { c.DrainTime = d }
}

// WithSilenceTime sets how long this process may be silent before its peers take it over, in place of
// the variable KESITA_SILENCE_TIME; see [Config.SilenceTime]. 0 makes them wait for its lease.
func WithSilenceTime(d time.Duration) Option {
	if d == 0 {
		d = NoSilenceTakeover
	}
	return func(c *Config) { c.SilenceTime = d }
}

// WithMoveWorkflows makes this process move the unfinished work of versions that have no worker left to
// its own version, if the work fits its code; see [Config.MoveWorkflows].
func WithMoveWorkflows() Option { return func(c *Config) { c.MoveWorkflows = true } }

// WithUnreviewedSDK accepts the risk of a release of DBOS Go that was not reviewed; see
// [Config.AcceptUnreviewedSDK].
func WithUnreviewedSDK() Option { return func(c *Config) { c.AcceptUnreviewedSDK = true } }

// WithTracerProvider sets [Config.TracerProvider].
func WithTracerProvider(provider trace.TracerProvider) Option {
	return func(c *Config) { c.TracerProvider = provider }
}

// configOf derives the Runtime's configuration from the SDK's.
func configOf(sdk dbos.Config, options []Option) (Config, error) {
	if reason := unsupported(sdk); reason != "" {
		return Config{}, fmt.Errorf("%w: %s", ErrConfiguration, reason)
	}
	c := Config{Application: sdk.AppName, Version: sdk.ApplicationVersion, DatabaseURL: sdk.DatabaseURL, Logger: sdk.Logger}
	if c.Logger == nil {
		c.Logger = slog.New(slog.NewTextHandler(os.Stdout, nil)) // as in the SDK
	}
	const listener = 1 // the connection on which the worker listens for work
	if sdk.SystemDBPool != nil {
		lent := sdk.SystemDBPool.Config()
		c.DatabaseURL, c.JournalConnections = lent.ConnString(), lent.MaxConns+listener
	} else if sized, err := pgxpool.ParseConfig(c.DatabaseURL); err == nil && strings.Contains(c.DatabaseURL, "pool_max_conns") {
		c.JournalConnections = sized.MaxConns + listener
	}
	before := c
	for _, option := range options {
		if option == nil {
			return Config{}, fmt.Errorf("%w: an option is nil", ErrConfiguration)
		}
		option(&c)
	}
	if c.Application != before.Application || c.Version != before.Version || c.DatabaseURL != before.DatabaseURL {
		return Config{}, fmt.Errorf("%w: set the application, its version and the database in dbos.Config, not in an option", ErrConfiguration)
	}
	c.Retention = cmp.Or(c.Retention, KeepForever)
	return c.withDefaults(), nil
}

// unsupported returns why Kesita cannot work with this configuration, or "" if it can.
func unsupported(c dbos.Config) string {
	switch {
	case c.AppName == "":
		return "AppName is empty"
	case c.SQLiteSystemDB != nil, c.SystemDBPool == nil && strings.HasPrefix(c.DatabaseURL, "sqlite"):
		return "SQLite is not supported: leases and the fence need PostgreSQL"
	case c.SystemDBPool == nil && c.DatabaseURL == "":
		return "DatabaseURL is empty"
	case c.ConductorAPIKey != "":
		return "Conductor is not supported: it would recover workflows too, without asking for a lease"
	case undocumented.AutoUpgrades(c):
		return autoUpgradeUnsupported
	case c.DatabaseSchema != "" && c.DatabaseSchema != journal.Schema:
		return fmt.Sprintf("DatabaseSchema is %.60q, but Kesita's SQL works only with the schema %q. Let the unfinished workflows end on plain DBOS, "+
			"then remove the setting and run kesita adopt, which creates a journal there; if another application has that journal, use a separate database",
			c.DatabaseSchema, journal.Schema)
	case c.SystemDBPool != nil && early.Of(c.SystemDBPool) != nil && c.SystemDBPool.Config().ConnConfig.OnNotification != nil:
		return "SystemDBPool has OnNotification, which would take the notifications that the SDK and Kesita wait for; listen on a connection of your own"
	}
	return ""
}
