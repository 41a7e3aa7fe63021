// Command provider runs the small summary provider of cmd/provider/server. It ends
// in an orderly way on SIGTERM and SIGINT.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	_ "golang.org/x/crypto/x509roots/fallback" // an image has no root certificates of the system

	"github.com/kesita/platform/cmd/provider/server"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	code := server.Main(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}
