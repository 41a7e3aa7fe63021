// Command admit prints the entry that package reviewed needs for the linked release of DBOS Go, or nothing if it has one.
package main

import (
	"fmt"
	"os"
	"slices"

	"github.com/dbos-inc/dbos-transact-golang/dbos"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/internal/reviewed"
)

func main() {
	statements, err := dbos.MigrationStatements(journal.Schema, 1)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	if version := "v" + journal.SDKVersion(); !slices.Contains(reviewed.Versions(), version) {
		fmt.Printf("{%q, %d, %q},\n", version, journal.Catalog(), reviewed.Digest(statements))
	}
}
