package source

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"gocloud.dev/blob"
	"gocloud.dev/blob/memblob"
	"gocloud.dev/gcerrors"

	"github.com/kesita/platform/worker/document/refusal"
)

// Buckets is the one place that says which bucket drivers are compiled in: azblob (account and credentials from the
// AZURE_STORAGE_ variables or the workload's identity) and mem. Another cloud's driver is one line more.
func Buckets() *blob.URLMux {
	mux := new(blob.URLMux)
	registerAzure(mux)
	mux.RegisterBucket(memblob.Scheme, &memblob.URLOpener{})
	return mux
}

// confirmed is a bucket that has the lease confirmed before each call that leaves the process. It is the only way to
// a bucket: nothing else here touches one.
type confirmed struct {
	bucket  *blob.Bucket
	confirm func(ctx context.Context) error
}

// page is how many objects one call lists.
const page = 1000

// attributes is nil when there is no such object.
func (c confirmed) attributes(ctx context.Context, key string) (*blob.Attributes, error) {
	if err := confirm(ctx, c.confirm); err != nil {
		return nil, err
	}
	found, err := c.bucket.Attributes(once(ctx), key)
	if gcerrors.Code(err) == gcerrors.NotFound {
		return nil, nil
	}
	return found, err
}

// list calls each with every object below prefix until it returns an error.
func (c confirmed) list(ctx context.Context, prefix string, each func(*blob.ListObject) error) error {
	for token := blob.FirstPageToken; len(token) > 0; {
		if err := confirm(ctx, c.confirm); err != nil {
			return err
		}
		objects, next, err := c.bucket.ListPage(once(ctx), token, page, &blob.ListOptions{Prefix: prefix})
		if err != nil {
			return err
		}
		for _, object := range objects {
			if err := each(object); err != nil {
				return err
			}
		}
		token = next
	}
	return nil
}

// read opens an object. What follows is the answer to this one call.
func (c confirmed) read(ctx context.Context, key string) (*blob.Reader, error) {
	if err := confirm(ctx, c.confirm); err != nil {
		return nil, err
	}
	return c.bucket.NewReader(once(ctx), key, nil)
}

// once keeps Azure's client, and its request for a token, from sending again by itself: it would do so long after the lease
// was confirmed. Whoever reads the source tries again, and asks again. Go's transport beneath that client repeats what it
// lost on a connection that it used before: none is used twice.
func once(ctx context.Context) context.Context {
	return policy.WithHTTPHeader(policy.WithRetryOptions(ctx, policy.RetryOptions{MaxRetries: -1}), http.Header{"Connection": {"close"}})
}

func confirm(ctx context.Context, ask func(ctx context.Context) error) error {
	if err := ask(ctx); err != nil {
		return fmt.Errorf("%w: %w", errUnconfirmed, err)
	}
	return nil
}

func (c confirmed) close() error { return c.bucket.Close() }

// bucket opens the bucket of a URL. Driver options come from the base only, never from a source. A driver may look for
// its credentials, so opening is a call too.
func (o *Opener) bucket(ctx context.Context, at *url.URL) (confirmed, string, error) {
	open := &url.URL{Scheme: at.Scheme, Host: at.Host, RawQuery: o.base.RawQuery}
	if err := confirm(ctx, o.config.Confirm); err != nil {
		return confirmed{}, "", err
	}
	bucket, err := o.config.Buckets.OpenBucketURL(ctx, open)
	return confirmed{bucket, o.config.Confirm}, strings.TrimPrefix(at.Path, "/"), err
}

// listBucket returns keys. The source is one object when there is one of that key that is no folder, else everything below it.
func (o *Opener) listBucket(ctx context.Context, at *url.URL) ([]string, error) {
	bucket, key, err := o.bucket(ctx, at)
	if err != nil {
		return nil, err
	}
	defer func() { _ = bucket.close() }()
	if key == "" {
		return o.keysBelow(ctx, bucket, "")
	}
	itself, err := bucket.attributes(ctx, key)
	if err != nil || itself != nil && itself.Size > 0 {
		return []string{key}, err
	}
	keys, err := o.keysBelow(ctx, bucket, key+"/")
	switch {
	case err != nil || len(keys) > 0 || isFolder(itself):
		return keys, err
	case itself == nil:
		return nil, fmt.Errorf("%w: neither an object nor a folder", ErrGone)
	}
	return []string{key}, nil
}

// isFolder recognises the empty object that stands for a folder in a storage account with a hierarchical namespace.
func isFolder(object *blob.Attributes) bool {
	return object != nil && object.Metadata["hdi_isfolder"] == "true"
}

// keysBelow leaves out folders, and what is hidden below prefix. An empty object is a folder when it says so, or has others below it.
func (o *Opener) keysBelow(ctx context.Context, bucket confirmed, prefix string) ([]string, error) {
	sizes := map[string]int64{}
	err := bucket.list(ctx, prefix, func(object *blob.ListObject) error {
		for at, r := range object.Key { // a folder is listed before what is in it
			if r == '/' && sizes[object.Key[:at]] == 0 {
				delete(sizes, object.Key[:at])
			}
		}
		switch {
		case slices.ContainsFunc(strings.Split(strings.TrimPrefix(object.Key, prefix), "/"), hidden) || strings.HasSuffix(object.Key, "/"):
			return nil
		case len(sizes) == o.config.MaxItems:
			return fmt.Errorf("%w: more than %d", refusal.TooMany, o.config.MaxItems)
		}
		sizes[object.Key] = object.Size
		return nil
	})
	var keys []string
	for key, size := range sizes {
		var empty *blob.Attributes
		if err == nil && size == 0 {
			empty, err = bucket.attributes(ctx, key)
		}
		if !isFolder(empty) {
			keys = append(keys, key)
		}
	}
	return keys, err
}

func (o *Opener) openBucket(ctx context.Context, at *url.URL) (document, error) {
	bucket, key, err := o.bucket(ctx, at)
	if err != nil {
		return document{}, err
	}
	reader, err := bucket.read(ctx, key)
	if err != nil {
		_ = bucket.close()
		return document{}, err
	}
	return document{body: object{reader, bucket}, size: reader.Size(), mediaType: reader.ContentType()}, nil
}

// object is an open object that closes its bucket with it.
type object struct {
	*blob.Reader
	bucket confirmed
}

func (o object) Close() error { return errors.Join(o.Reader.Close(), o.bucket.close()) }
