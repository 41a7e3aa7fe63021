package index

import (
	"context"
	"crypto/sha256"
	"strings"

	"github.com/jackc/pgx/v5"
)

// PurgedURI stands for the name of a purged document in the jobs that listed it.
const PurgedURI = "(purged)"

// NoteBase records the base against which a worker resolves relative source names.
func NoteBase(ctx context.Context, db Database, uri string) error {
	_, err := db.Exec(ctx, purges.Get("base_insert"), uri)
	return wrap("note base", err)
}

// Bases returns all that NoteBase has recorded. The login is the owner's.
func Bases(ctx context.Context, db Database) ([]string, error) {
	return list(ctx, db, "list bases", pgx.RowTo[string], purges.Get("bases"))
}

// Submission is a job's source, as it was submitted.
type Submission struct {
	JobID, Source string
	Finished      bool
}

// Submissions lists all jobs.
func Submissions(ctx context.Context, db Database) ([]Submission, error) {
	return list(ctx, db, "list jobs", pgx.RowToStructByPos[Submission], purges.Get("jobs"))
}

// Within reports whether a URI is that of source or lies below it. A page with a query lies below the page without.
func Within(uri, source string) bool {
	rest, has := strings.CutPrefix(uri, stem(source))
	return has && (rest == "" || endsSource(rest[0]))
}

// endsSource reports the characters with which a URI goes on below a source.
func endsSource(c byte) bool { return c == '/' || c == '#' || c == '?' }

func stem(uri string) string { return strings.TrimSuffix(uri, "/") }

// Names reports whether a document, or an item of a job, lies within source and has a URI that ends with suffix, which may be empty.
func Names(ctx context.Context, db Database, source, suffix string) (has bool, err error) {
	err = db.QueryRow(ctx, purges.Get("named"), stem(source), suffix).Scan(&has)
	return has, wrap("look for names", err)
}

// EndingWith lists at most limit indexed documents, or folders that have some, whose URIs end with suffix.
func EndingWith(ctx context.Context, db Database, suffix string, limit int) ([]string, error) {
	return list(ctx, db, "look for similar names", pgx.RowTo[string], purges.Get("similar"), suffix, limit)
}

// Purged reports whether a URI lies within a source that was given to PurgeDocuments. The login is the owner's.
func Purged(ctx context.Context, db Database, uri string) (is bool, err error) {
	err = db.QueryRow(ctx, purges.Get("was_purged"), digestsAround(uri)).Scan(&is)
	return is, wrap("look for purges", err)
}

// digestsAround are the digests of all sources that a URI lies within.
func digestsAround(uri string) (digests [][]byte) {
	for end := range len(uri) + 1 {
		if end == len(uri) || endsSource(uri[end]) {
			digest := sha256.Sum256([]byte(uri[:end]))
			digests = append(digests, digest[:])
		}
	}
	return digests
}

// PurgeDocuments is Remove that also deletes drafts and pages with a query, and that Purged remembers. It counts the published
// documents. After a failure, call it again. The login is the owner's.
func PurgeDocuments(ctx context.Context, db Database, source string) (removed int64, err error) {
	digest := sha256.Sum256([]byte(stem(source)))
	if _, err := db.Exec(ctx, purges.Get("note_purge"), digest[:]); err != nil {
		return 0, wrap("purge documents", err)
	}
	if err := withdraw(ctx, db, stem(source)); err != nil {
		return 0, err
	}
	for {
		var all, published int64
		if err := db.QueryRow(ctx, purges.Get("delete_documents"), stem(source), removalBatch).Scan(&all, &published); err != nil || all == 0 {
			return removed, wrap("purge documents", err)
		}
		removed += published
	}
}

// PurgeNames deletes the jobs own, and takes the names within source out of all other jobs. The unfinished jobs wider, which read a
// folder around source, keep source itself as withdrawn. The login is the owner's.
func PurgeNames(ctx context.Context, tx pgx.Tx, source string, own, wider []string) error {
	var statements pgx.Batch
	statements.Queue(purges.Get("delete_jobs"), own)
	statements.Queue(purges.Get("blank_jobs"), stem(source), append([]string{}, wider...))
	statements.Queue(purges.Get("blank_items"), stem(source))
	return wrap("purge names", tx.SendBatch(ctx, &statements).Close())
}

func list[T any](ctx context.Context, db Database, operation string, row pgx.RowToFunc[T], query string, args ...any) ([]T, error) {
	rows, err := db.Query(ctx, query, args...)
	if err != nil {
		return nil, wrap(operation, err)
	}
	all, err := pgx.CollectRows(rows, row)
	return all, wrap(operation, err)
}
