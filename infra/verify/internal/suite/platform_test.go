package suite_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/infra/verify/internal/suite"
)

func TestReferences_GiveEachNameItsRepositoryAndDigest(t *testing.T) {
	references := []string{"registry.example.com:5000/acme/shop@sha256:a", "registry.example.com/kesita:v2@sha256:b"}
	require.Equal(t, release.Digests{"shop": "sha256:a", "kesita": "sha256:b"}, suite.DigestsOf(t, references))
	require.Equal(t, map[string]string{"shop": "registry.example.com:5000/acme/shop", "kesita": "registry.example.com/kesita"}, suite.RepositoriesOf(references))
}
