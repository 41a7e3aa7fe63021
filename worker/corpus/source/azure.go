//go:build !kesita_demo

package source

import (
	"gocloud.dev/blob"
	"gocloud.dev/blob/azureblob"
)

func registerAzure(mux *blob.URLMux) {
	mux.RegisterBucket(azureblob.Scheme, &azureblob.URLOpener{
		MakeClient: azureblob.NewDefaultClient, ServiceURLOptions: *azureblob.NewDefaultServiceURLOptions(),
	})
}
