package oci

import (
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"runtime/debug"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/kesita/platform/cmd/kesita/signature"
)

const (
	statementType = "application/vnd.in-toto+json"
	sbomType      = "https://cyclonedx.org/bom"
)

// Sign puts a signature and a signed list of Go modules beside an image, where cosign looks for them. Those of other keys and tools stay.
func Sign(ctx context.Context, at name.Digest, modules *debug.BuildInfo, key ed25519.PrivateKey) error {
	statement, err := signature.Seal(key, statementType, object{
		"_type": "https://in-toto.io/Statement/v0.1", "predicateType": sbomType, "predicate": sbom(modules),
		"subject": []object{{"name": at.Context().Name(), "digest": object{"sha256": hash(at)}}},
	})
	if err != nil {
		return err
	}
	claim := fmt.Appendf(nil, `{"critical":{"identity":{"docker-reference":%q},"image":{"docker-manifest-digest":%q},"type":"cosign container image signature"},"optional":null}`,
		at.Context().Name(), at.DigestStr())
	public, _ := key.Public().(ed25519.PublicKey)
	return errors.Join(
		attach(ctx, beside(at, "sig"), public, signedLayer("application/vnd.dev.cosign.simplesigning.v1+json", claim, ed25519.Sign(key, claim))),
		attach(ctx, beside(at, "att"), public, signedLayer("application/vnd.dsse.envelope.v1+json", statement, nil)),
	)
}

func beside(at name.Digest, ending string) name.Tag {
	return at.Tag("sha256-" + hash(at) + "." + ending)
}

// spareTag is where a key's attachment goes if the usual tag is taken, and the registry's tags are immutable.
func spareTag(usual name.Tag, key ed25519.PublicKey) name.Tag {
	return usual.Tag(fmt.Sprintf("%s.%.8x", usual.TagStr(), []byte(key)))
}

func signedLayer(mediaType types.MediaType, content, signed []byte) mutate.Addendum {
	return mutate.Addendum{
		Layer:       static.NewLayer(content, mediaType),
		Annotations: map[string]string{"dev.cosignproject.cosign/signature": base64.StdEncoding.EncodeToString(signed)},
	}
}

func attach(ctx context.Context, tag name.Tag, key ed25519.PublicKey, added mutate.Addendum) error {
	present, err := attached(ctx, tag)
	if err != nil {
		return fmt.Errorf("read %s: %w", tag, err)
	}
	wanted, _ := added.Layer.Digest() // of bytes in memory
	for _, one := range present {
		if digest, _ := one.Layer.Digest(); digest == wanted && maps.Equal(one.Annotations, added.Annotations) {
			return nil
		}
	}
	// Earlier releases of kesita read only the first layer.
	err = writeAttachment(ctx, tag, append([]mutate.Addendum{added}, present...)...)
	if len(present) > 0 && statusOf(err)/100 == 4 { // registries differ in how they refuse to move a tag
		err = writeAttachment(ctx, spareTag(tag, key), added)
	}
	return err
}

func writeAttachment(ctx context.Context, tag name.Tag, layers ...mutate.Addendum) error {
	base := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	attachment, err := mutate.Append(base, layers...)
	if err == nil {
		err = remote.Write(tag, attachment, Login(ctx)...)
	}
	if err != nil {
		return fmt.Errorf("push %s: %w", tag, err)
	}
	return nil
}

// attached returns the layers of an attachment, or none if the tag does not exist.
func attached(ctx context.Context, tag name.Tag) (layers []mutate.Addendum, err error) {
	attachment, err := remote.Image(tag, Login(ctx)...)
	if statusOf(err) == http.StatusNotFound {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	manifest, err := attachment.Manifest()
	if err != nil {
		return nil, err
	}
	for _, one := range manifest.Layers {
		layer, err := attachment.LayerByDigest(one.Digest)
		if err != nil {
			return nil, err
		}
		layers = append(layers, mutate.Addendum{Layer: layer, Annotations: one.Annotations, MediaType: one.MediaType})
	}
	return layers, nil
}

// statusOf returns the HTTP status with which a registry has refused a request, or 0.
func statusOf(err error) int {
	if refusal, is := errors.AsType[*transport.Error](err); is {
		return refusal.StatusCode
	}
	return 0
}

// Verify returns nil if a registry has an image, and an SBOM that a trusted key signed for its digest.
func Verify(ctx context.Context, at name.Digest, trusted signature.Trusted) error {
	if _, err := remote.Head(at, Login(ctx)...); err != nil {
		return fmt.Errorf("find the image: %w", err)
	}
	tags := []name.Tag{beside(at, "att")}
	for _, key := range trusted {
		tags = append(tags, spareTag(tags[0], key))
	}
	problem := errors.New("find its signed SBOM: the registry has none")
	for _, tag := range tags {
		layers, err := attached(ctx, tag)
		if err != nil {
			return fmt.Errorf("find its signed SBOM: %w", err)
		}
		for _, one := range layers {
			if problem = checkStatement(one.Layer, at, trusted); problem == nil {
				return nil
			}
		}
	}
	return problem
}

func checkStatement(layer v1.Layer, at name.Digest, trusted signature.Trusted) error {
	content, err := layer.Compressed()
	if err != nil {
		return fmt.Errorf("read its signed SBOM: %w", err)
	}
	defer func() { _ = content.Close() }()
	const most = 16 << 20 // bytes; nothing is trusted yet
	sealed, err := io.ReadAll(io.LimitReader(content, most))
	if err != nil {
		return fmt.Errorf("read its signed SBOM: %w", err)
	}
	var statement struct {
		Subject [1]struct{ Digest struct{ SHA256 string } }
	}
	if err := trusted.Open(sealed, statementType, &statement); err != nil {
		return err
	}
	if statement.Subject[0].Digest.SHA256 != hash(at) {
		return errors.New("its signature is that of another image")
	}
	return nil
}
