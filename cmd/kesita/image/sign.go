package image

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"debug/buildinfo"
	"fmt"
	"path"

	"github.com/google/go-containerregistry/pkg/name"

	"github.com/kesita/platform/cmd/kesita/internal/oci"
	"github.com/kesita/platform/cmd/kesita/signature"
)

// Sign puts a signature and a signed SBOM (CycloneDX) beside an image that Push brought from a folder to a reference, where cosign looks for them.
func Sign(ctx context.Context, folder, reference string, key ed25519.PrivateKey) error {
	at, err := name.NewDigest(reference)
	if err != nil {
		return err
	}
	program, err := Program(folder, path.Base(at.RepositoryStr()), at.DigestStr())
	if err != nil {
		return err
	}
	info, err := buildinfo.Read(bytes.NewReader(program))
	if err != nil {
		return fmt.Errorf("read the modules of %s: %w", at.RepositoryStr(), err)
	}
	return oci.Sign(ctx, at, info, key)
}

// Verify returns nil if a registry has an image, and an SBOM that a trusted key signed for its digest.
func Verify(ctx context.Context, reference string, trusted signature.Trusted) error {
	at, err := name.NewDigest(reference, name.StrictValidation)
	if err != nil {
		return err
	}
	return oci.Verify(ctx, at, trusted)
}
