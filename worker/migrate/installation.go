package migrate

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/internal/installation"
	"github.com/kesita/platform/internal/variables"
)

// Installation says for which environment, such as staging or production, a database is migrated or adopted. The first name is
// recorded in the database, which then refuses migrations and workers with another one.
//
// The zero value stands for the process's variables KESITA_INSTALLATION and KESITA_PREVIOUS_INSTALLATION. Without a name, a migration
// leaves the recorded one as it is.
type Installation struct {
	// Name consists of at most 200 letters, digits and the characters . _ / -
	Name string
	// Previous is an installation whose database may be handed over to Name, as after a restore. The handover is refused while a
	// worker has a valid lease.
	Previous string
}

// resolve applies the default, and checks the names.
func (i Installation) resolve() (Installation, error) {
	if i == (Installation{}) {
		environ := os.Environ()
		i = Installation{Name: variables.Lookup(environ, variables.Installation), Previous: variables.Lookup(environ, variables.PreviousInstallation)}
	}
	if err := cmp.Or(variables.CheckInstallation(variables.Installation, i.Name), variables.CheckInstallation(variables.PreviousInstallation, i.Previous)); err != nil {
		return Installation{}, fmt.Errorf("%w: %w", coordination.ErrConfiguration, err)
	}
	if i.Name == "" && i.Previous != "" {
		return Installation{}, refuse(variables.PreviousInstallation+" is set without "+variables.Installation, "name the installation that gets the database")
	}
	return i, nil
}

// check refuses the database of another installation, and a handover while workers run. It changes nothing.
func (i Installation) check(ctx context.Context, db journal.Connection) (handover bool, err error) {
	if i.Name == "" {
		return false, nil
	}
	recorded, err := installation.Read(ctx, db)
	switch {
	case err != nil, recorded.Name == "", recorded.Name == i.Name:
		return false, err
	case recorded.Name != i.Previous:
		return false, recorded.Refuse(i.Name)
	}
	w, err := readWorkers(ctx, db)
	if err == nil && w.leaseLeft > 0 {
		err = refuse(
			fmt.Sprintf("the database %q cannot be handed over, because a worker of the installation %q has a lease that is valid for another %s",
				recorded.Database, recorded.Name, w.leaseLeft.Round(time.Second)),
			"check that the URL leads to the restored database and not to the original; otherwise stop those workers, or wait for the lease to expire")
	}
	return true, err
}

// record writes the name into a database that has the coordination schema. The caller excludes other migrations.
func (i Installation) record(ctx context.Context, tx pgx.Tx) error {
	handover, err := i.check(ctx, tx)
	if err == nil && handover {
		// A worker that starts from here on gets its lease only after the commit, and then sees the new name.
		if _, err = tx.Exec(ctx, adoptQueries.Get("lock_registry")); err == nil {
			_, err = i.check(ctx, tx)
		}
	}
	if err != nil || i.Name == "" {
		return err
	}
	if _, err := tx.Exec(ctx, installationQueries.Get("record"), i.Name); err != nil {
		return fmt.Errorf("record the installation: %w", err)
	}
	return nil
}
