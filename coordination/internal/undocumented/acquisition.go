package undocumented

import (
	"runtime"
	"strings"
)

// Acquisition is what the call stack says about a request for a pool's connection.
type Acquisition struct {
	// ByDatabaseSQL is true for pgx's driver for database/sql, which may keep the connection for other users.
	ByDatabaseSQL bool
	// Exposed is true if the application gets the connection itself, and not only the results of traced statements.
	Exposed bool
	// ForTransaction is true instead if it gets a pgx.Tx, whose end releases the connection.
	ForTransaction bool
}

// CurrentAcquisition tells a tracer of a pool who is acquiring a connection. It relies on the pool's methods calling
// Acquire on their caller's goroutine. If they did not, a step that has only read could be repeated after a fail-over.
func CurrentAcquisition() Acquisition { return acquisitions.ofCaller(acquisitionOf) }

var acquisitions stackMemo[Acquisition] //nolint:gochecknoglobals // a cache of what follows from the program's code

func acquisitionOf(frames *runtime.Frames) Acquisition {
	const driver = "github.com/jackc/pgx/v5/"
	const pool = driver + "pgxpool.(*Pool)."
	found := Acquisition{Exposed: true}
	for acquiring, more := false, true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		switch name := frame.Function; {
		case name == pool+"Acquire":
			acquiring = true
		case name == pool+"Exec", name == pool+"Query", name == pool+"QueryRow", name == pool+"SendBatch", name == pool+"Ping":
			return Acquisition{}
		case name == pool+"BeginTx":
			return Acquisition{ForTransaction: true}
		case strings.HasPrefix(name, driver+"stdlib."):
			found = Acquisition{ByDatabaseSQL: true}
		case name == "database/sql.(*DB).Conn":
			found.Exposed = true
		case acquiring && !found.ByDatabaseSQL:
			return found
		}
	}
	return found
}
