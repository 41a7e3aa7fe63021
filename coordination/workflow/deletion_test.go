package workflow_test

import (
	"testing"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/workflow"
)

func TestDeletionByTheSDK_FreesThePartitionAndOpensTheTopics(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.queue.OpenPerPartition = 1
	s.work(t, func(ctx workflow.Context, id string) (string, error) {
		if id == "janitor" {
			return "", dbos.DeleteWorkflows(ctx, []string{"a"})
		}
		return gather(ctx, id)
	})
	s.submitTo(t, "ann", 0, "a")
	s.send(t, "a", "")
	s.awaitClosed(t, "a")
	s.await(t, "DELAYED", "a")
	s.submitTo(t, "staff", 0, "janitor")
	s.await(t, "SUCCESS", "janitor")

	t.Run("Partition", func(t *testing.T) {
		s.submitTo(t, "ann", 0, "b")
		s.await(t, "DELAYED", "b")
	})
	t.Run("Topic", func(t *testing.T) {
		s.submitTo(t, "ann", 0, "a")
		require.NoError(t, s.client.Send(t.Context(), s.api, "a", "item", "x"))
	})
}
