package operator

import (
	"context"
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/internal/dburl"
	"github.com/kesita/platform/internal/startup"
)

const imageQueries queryFile = "adopt_migration.sql"

// migrateApplication runs the argument of HandleCommands, unless the image with this digest is returning in a rollback. Its migration
// has nothing left to do then, and could only do harm: golang-migrate refuses a database that is ahead or dirty, and a declarative
// tool would take the newer changes back.
//
// The image that migrated last runs its migration again, because the team may have reverted that by hand. A checksum of the program
// could not replace the digest, because the migrations may be files beside it.
func (s *Session) migrateApplication(ctx context.Context, databaseURL, digest string) error {
	config, err := dburl.ParseForCommand(databaseURL)
	if err != nil {
		return pgerr.WithoutURL(err)
	}
	due, err := recordImage(ctx, config.ConnConfig, "begin", digest)
	if err != nil {
		return err
	}
	if !due {
		s.warn("the application's own migration was left out: this image has completed it on this database, and another image has migrated since")
		return nil
	}
	if err := s.program.migrateApplication(ctx, databaseURL); err != nil {
		reason := abridge(s.withoutPasswords(err.Error(), config.ConnConfig.Password))
		return WithStatus(fmt.Errorf("the database is adopted, but the application's own migration failed: %s", reason), ExitFailedWork)
	}
	_, err = recordImage(ctx, config.ConnConfig, "succeed", digest)
	return err
}

// recordImage runs one of imageQueries, and reports whether it wrote a row. It keeps no connection, because a migration can take hours.
func recordImage(ctx context.Context, database *pgx.ConnConfig, query, digest string) (written bool, err error) {
	conn, err := startup.Connect(ctx, database.Copy())
	if err != nil {
		return false, fmt.Errorf("connect to record the image: %w", err)
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	err = pgx.BeginTxFunc(ctx, conn, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, imageQueries.Get("prepare")); err != nil {
			return err
		}
		result, err := tx.Exec(ctx, imageQueries.Get(query), digest)
		written = result.RowsAffected() > 0
		return err
	})
	if err != nil {
		return false, fmt.Errorf("record the image: %w", err)
	}
	return written, nil
}

var passwordInURL = regexp.MustCompile(`(://[^/:@\s]*:)[^/\s]*@`)

// withoutPasswords hides the passwords of URLs and variables, and own, in the error of a team's code. Terraform prints that error.
func (s *Session) withoutPasswords(text, own string) string {
	const hidden = "xxxxx"
	passwords := []string{own, url.QueryEscape(own)}
	for name, value := range s.environ {
		if strings.HasSuffix(name, "PASSWORD") {
			passwords = append(passwords, value)
		}
	}
	for _, password := range passwords {
		if password = strings.TrimSpace(password); password != "" {
			text = strings.ReplaceAll(text, password, hidden)
		}
	}
	return passwordInURL.ReplaceAllString(text, "${1}"+hidden+"@")
}

// abridge returns both ends of a text in one line. Kubernetes reports the last 80 lines or 2,048 bytes of a failed container, and
// golang-migrate quotes the whole file in the middle of its error.
func abridge(text string) string {
	const end = 700
	if text = strings.Join(strings.Fields(text), " "); len(text) <= 2*end {
		return text
	}
	return strings.ToValidUTF8(text[:end]+" [...] "+text[len(text)-end:], "")
}
