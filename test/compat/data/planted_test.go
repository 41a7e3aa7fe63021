//go:build integration

package data_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/compat"
	"github.com/kesita/platform/test/compat/data"
	"github.com/kesita/platform/test/compat/installation"
)

// Each statement stands for a mistake in a migration. They share one installation, which is what takes the time.
func TestUpgrade_PlantedMistakesOfAMigrationAreFound(t *testing.T) {
	t.Parallel()
	const product, corpus = installation.Product, installation.Corpus
	tree := compat.Releases(t, compat.Rolling)[0].Tree(t)
	old := installation.Build(t, tree)
	i := installation.New(t, tree, old)
	kept, spoilt := i.MustSubmit(old, "granite"), i.MustSubmit(old, "marble")

	for _, planted := range []struct{ database, sql, want string }{
		{product, `alter table product.task add note text`, ""},
		{corpus, `update corpus.job set source = source || '/.'`, "corpus: rows of corpus.job are lost or changed"},
		{product, `delete from dbos.workflow_status`, "product: rows of dbos.workflow_status are lost or changed"},
		{product, `alter table product.document drop title`, "product: product.document or one of its columns is gone"},
	} {
		rows := data.TakeSnapshot(t, i.Server, planted.database)
		i.Exec(planted.database, "begin; "+planted.sql)
		if losses := rows.Losses(t); planted.want == "" {
			require.Empty(t, losses)
		} else {
			require.Contains(t, losses, planted.want)
		}
		i.Exec(planted.database, "rollback")
	}

	i.Exec(product, `alter table product.revision add check (document_id <> '`+spoilt.Task.Document+`') not valid`)
	i.StartWorkers(old)
	require.ErrorContains(t, i.FinishWork(old, spoilt), spoilt.Task.Workflow+" ended as", "a constraint that queued work violates")

	require.NoError(t, i.FinishWork(old, kept))
	i.Exec(corpus, `delete from corpus.passage`)
	require.ErrorContains(t, i.FinishWork(old, kept), "a search finds []", "an index that was emptied")

	i.Exec(product, `revoke execute on all functions in schema workflow_coordination, product from product_api`)
	_, err := i.Submit(old, "slate")
	require.ErrorContains(t, err, "task submit", "a function that a deployed API may no longer call")
}
