package ledger_test

import (
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/worker/product/ledger"
)

func TestAdmit_ALostHostDoesNotHideTheNext(t *testing.T) {
	t.Parallel()
	url, admitted, _ := database(t)
	lost, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0") // it never answers
	require.NoError(t, err)
	defer func() { _ = lost.Close() }()
	s := settings(strings.Replace(url, "@", "@"+lost.Addr().String()+",", 1))
	s.Timeout, s.Patience = 2*time.Second, time.Minute
	l, err := ledger.Open(t.Context(), s)
	require.NoError(t, err)
	defer l.Close()
	verdict, err := l.Admit(t.Context(), admitted)
	require.NoError(t, err)
	require.True(t, verdict.Admitted)
}
