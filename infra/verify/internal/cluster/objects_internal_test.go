package cluster

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOwnContainer_IsFoundBehindAnInjectedProxy(t *testing.T) {
	spec := podSpec{Containers: []container{{Name: "linkerd-proxy"}, {Name: "worker", Env: []variable{{Name: "KESITA_INSTALLATION"}}}, {Name: "logs"}}}
	require.Equal(t, "worker", spec.own().Name)
}
