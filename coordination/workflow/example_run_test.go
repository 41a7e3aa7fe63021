package workflow_test

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// test stands for the *testing.T that an example does not have.
var test testing.TB = example{}

type example struct{ testing.TB }

func (example) Helper()                           {}
func (example) Cleanup(func())                    {}
func (example) Context() context.Context          { return context.Background() }
func (example) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }

// These examples need a database, so they have no Output and go test does not run them by itself.
func TestTheExamplesWithADatabaseRun(t *testing.T) {
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	o.Exec(t, `create schema invoices; create table invoices.invoice (number text); create table invoices.entry (id serial, invoice text);
		grant usage on schema invoices to public; grant insert on invoices.invoice to public`)
	t.Setenv("OWNER_DATABASE_URL", d.OwnerURL)
	t.Setenv("API_DATABASE_URL", d.APIURL)
	test = t
	defer func() { test = example{} }()
	ExampleRunTransaction()
	ExampleClient_Submit()
	require.Equal(t, "1 2", o.Text(t, `select invoice || ' ' || number from invoices.entry, invoices.invoice`))
	require.Equal(t, []string{"SUCCESS", "ENQUEUED"}, []string{o.Status(t, "book/1"), o.Status(t, "remind/2")})
}

func TestThePageShowsOnlyCodeThatTheExamplesRun(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/workflows.md")
	require.NoError(t, err)
	examples, err := os.ReadFile("example_test.go")
	require.NoError(t, err)
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	require.NotEmpty(t, blocks)
	for _, block := range blocks {
		require.Contains(t, string(examples), block[1])
	}
}
