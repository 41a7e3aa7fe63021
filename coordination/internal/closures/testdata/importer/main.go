// Command importer prints the names in its Record. It links another package of its module that has anonymous functions.
package main

import (
	"fmt"

	"github.com/kesita/platform/coordination/internal/closures"
	"github.com/kesita/platform/internal/variables"
)

func main() {
	_ = variables.ReadServices(nil)
	for name := range closures.OfApplication(nil) {
		fmt.Println(name)
	}
}
