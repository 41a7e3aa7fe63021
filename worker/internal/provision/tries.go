package provision

import (
	"strconv"

	"github.com/kesita/platform/internal/variables"
)

// tries is migration_tries of modules/kubernetes_worker.
const tries = 2

// GivenUpNotice is what a migration prints instead of a further try.
const GivenUpNotice = "the migration has failed twice, and is not tried again: read the logs of this Job's other pods"

// GivenUp reports whether a migration must exit with status 0 and do nothing, because its Job has used up its tries. Terraform
// can read the failed pods of a Job only once that Job is complete. It then fails the apply with their reason.
func GivenUp(environ map[string]string) bool {
	count, err := strconv.Atoi(environ[variables.FailedMigrations])
	return err == nil && count >= tries
}
