//go:build kesita_demo

package source

import "gocloud.dev/blob"

// registerAzure leaves the driver out of the demo, because it brings Apache Arrow along. New then refuses an azblob base as not
// compiled in.
func registerAzure(*blob.URLMux) {}
