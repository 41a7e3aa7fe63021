package request_test

import (
	"flag"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/test/deployment/verify/request"
)

func TestCheck_RefusesWhatCannotWork(t *testing.T) {
	root := t.TempDir()
	require.NoError(t, release.Digests{}.Write(root))
	good := request.Request{Root: root, Workflow: "checkout", Input: `{"order": "{id}"}`, Without: "alerts,signals"}
	require.NoError(t, good.Check())
	require.NoError(t, request.Request{Alerts: "true"}.Check(), "product and corpus take ALERTS alone")
	for reason, spoil := range map[string]func(*request.Request){
		"need ROOT":          func(r *request.Request) { r.Root = "" },
		"needs WORKFLOW":     func(r *request.Request) { r.Workflow = "" },
		"INPUT must be JSON": func(r *request.Request) { r.Input = "order-{id}" },
		"set either ALERTS":  func(r *request.Request) { r.Without = "" },
		"or WITHOUT=alerts":  func(r *request.Request) { r.Alerts = "true" },
		`not "freeze"`:       func(r *request.Request) { r.Without = "alerts,freeze" },
		release.File:         func(r *request.Request) { r.Root = filepath.Dir(root) },
	} {
		t.Run(reason, func(t *testing.T) {
			bad := good
			spoil(&bad)
			require.ErrorContains(t, bad.Check(), reason)
		})
	}
}

func TestArgs_PassEveryVariableOn(t *testing.T) {
	sent := request.Request{Root: "a b", Service: "c", Workflow: "d", Queue: "e", Input: `"-f"`, Alerts: "g | h", Without: "i"}
	var received request.Request
	flags := flag.NewFlagSet("", flag.ContinueOnError)
	received.Declare(flags)
	require.NoError(t, flags.Parse(sent.Args()))
	require.Equal(t, sent, received)
}
