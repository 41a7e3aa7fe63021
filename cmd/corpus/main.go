// Command corpus runs a worker of the corpus service; see worker/app for its arguments and exit statuses and
// worker/corpus/README.md for its environment.
package main

import (
	"context"
	"os"

	"github.com/kesita/platform/worker/app"
	"github.com/kesita/platform/worker/corpus"
	"github.com/kesita/platform/worker/document/confine"
	"github.com/kesita/platform/worker/metrics/otlp"
)

func main() {
	if confine.IsChild(os.Args[1:]) {
		os.Exit(confine.Serve(os.Stdin, os.Stdout))
	}
	os.Exit(app.Main(context.Background(), corpus.Service(), os.Args[1:], os.Environ(), os.Stdout, os.Stderr, otlp.Export))
}
