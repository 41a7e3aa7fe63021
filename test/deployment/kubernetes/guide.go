package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

const guidePackage = "./test/deployment/kubernetes/guide"

// followGuide runs the guide's test in the shell of a furnished cluster.
func (r *run) followGuide(ctx context.Context, shell string) error {
	say("downloading what the examples need, and compiling the test")
	prepare := exec.CommandContext(ctx, "sh", "-ec", `sh "$1/download.sh" "$0"; go test -c -vet=off -o "$0" "$1"`, r.folder, guidePackage)
	if said, err := prepare.CombinedOutput(); err != nil {
		return fmt.Errorf("prepare the guide's test: %w: %s", err, said)
	}
	test, err := r.command(ctx, shell, filepath.Join(r.folder, "guide.test"), "-test.v", "-test.timeout=90m", "-test.run=TestGuide/"+r.only)
	if err != nil {
		return err
	}
	test.Dir, test.Stdout, test.Stderr = guidePackage, os.Stdout, os.Stderr
	if err := test.Run(); err != nil {
		return fmt.Errorf("the guide's test failed: %w", err)
	}
	return nil
}
