package undocumented

import (
	"context"
	"reflect"
	"regexp"
	"strings"
	"sync"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
)

// InterceptLaunch prepares a context from dbos.NewContext for a process that only replays. The sessions
// of its pool must be read-only. The registrations of queues, schedules and versions are skipped, and skipped
// is told the table. dbos.RegisterQueue reads back the queue that it believes it has stored. The server
// refuses every other write.
//
// launching is called inside dbos.Launch, before the SDK starts any work. It must not return.
//
// It relies on the field for the pool, and on dbos.Launch beginning by registering the version. If the
// latter changed, the launch would go on, but could claim nothing, because the sessions are read-only.
func InterceptLaunch(sdk dbos.Context, skipped func(what string), launching func()) error {
	database := databaseOf(sdk)
	if !database.IsValid() {
		return ErrUnknownSDK
	}
	pool := fieldOf[dbos.Pool](database.Interface(), "pool")
	if pool == nil {
		return ErrUnknownSDK
	}
	*pool = &startUpPool{Pool: *pool, skipped: skipped, launching: launching}
	return nil
}

var registration = regexp.MustCompile(`^\s*(?:INSERT INTO|UPDATE|DELETE FROM) \S+\.(queues|workflow_schedules|application_versions)\s`)

type startUpPool struct {
	dbos.Pool
	skipped   func(what string)
	launching func()
	// queues has the Row of each queue that was registered, by its name.
	queues sync.Map
}

func (p *startUpPool) Exec(ctx context.Context, sql string, args ...any) (dbos.Result, error) {
	if strings.Contains(sql, ".application_versions SET application_name = $2 WHERE version_name = $1") || inserted("application_versions", strings.TrimSpace(sql), args) != nil {
		p.launching()
	}
	if queue := inserted("queues", sql, args); queue != nil {
		p.queues.Store(queue["name"], queue)
	}
	if table := registration.FindStringSubmatch(sql); table != nil {
		p.skipped(table[1])
		return oneRow{}, nil
	}
	return p.Pool.Exec(ctx, sql, args...)
}

// IsRead reports whether a statement with which the SDK sets up a data source only reads. It relies on their spelling.
func IsRead(sql string) bool { return strings.HasPrefix(sql, "SELECT ") }

func (p *startUpPool) QueryRow(ctx context.Context, sql string, args ...any) dbos.Row {
	if Classify(sql) == ListQueues && !ListsAllQueues(sql) {
		stored, _ := p.queues.Load(argument[string](args, 0))
		if queue, found := stored.(Row); found {
			return queue.Answer(sql)
		}
	}
	return p.Pool.QueryRow(ctx, sql, args...)
}

func (p *startUpPool) BeginTx(context.Context, dbos.TxOptions) (dbos.Tx, error) { return p, nil }
func (*startUpPool) Commit(context.Context) error                               { return nil }
func (*startUpPool) Rollback(context.Context) error                             { return nil }

// AssumeCompletionTable makes the SDK believe that a data source has its table of completed transactions,
// which it would otherwise create. Call it as you would Refuse, for any statement of the SDK.
//
// It relies on the statements with which the SDK looks for that table, or records its version.
func AssumeCompletionTable(sql string, args []any) {
	if strings.Contains(sql, "information_schema.tables") && argument[string](args, 1) == "transaction_completion" {
		args[0], args[1] = "pg_catalog", "pg_class"
	}
	// From DBOS 1.6 on, it creates its tables, which is skipped, and then records their version in one of them.
	if !IsRead(strings.TrimSpace(sql)) && strings.Contains(sql, "dbos_transaction_completion_migrations") {
		Skip(args)
	}
}

// Skip replaces a statement that has arguments by one that does nothing. Call it as you would Refuse.
func Skip(args []any) {
	if len(args) > 0 {
		args[0] = emptyStatement{}
	}
}

type emptyStatement struct{}

// RewriteQuery implements pgx.QueryRewriter.
func (emptyStatement) RewriteQuery(context.Context, *pgx.Conn, string, []any) (string, []any, error) {
	return ";", nil, nil
}

// AssumeDataSources is AssumeCompletionTable for DBOS 1.5 and later, which keep a list of a context's data
// sources. It marks them as set up. Only one that shares the SDK's pool is not set up already, and needs no
// set-up except in a Sandbox, whose pool is another.
//
// It relies on five unexported fields. Without them, a worker would call a workflow with such a transaction
// doubtful, and not move it.
func AssumeDataSources(sdk dbos.Context) {
	field := reflect.Indirect(reflect.ValueOf(sdk)).FieldByName("dataSources")
	if field.Kind() != reflect.Pointer || field.IsNil() {
		return
	}
	registry := reflect.NewAt(field.Type().Elem(), field.UnsafePointer()).Interface()
	mu, sources := fieldOf[sync.Mutex](registry, "mu"), fieldOf[[]*dbos.DataSource](registry, "sources")
	if mu == nil || sources == nil {
		return
	}
	mu.Lock()
	defer mu.Unlock()
	for _, source := range *sources {
		if guard, done := fieldOf[sync.Mutex](source, "setupMu"), fieldOf[bool](source, "setupDone"); guard != nil && done != nil {
			guard.Lock()
			*done = true
			guard.Unlock()
		}
	}
}
