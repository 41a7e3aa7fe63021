package deploy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/internal/tfprogram"
	"github.com/kesita/platform/worker/operator"
)

// recordStagingNamespace copies the identity of a namespace that Terraform has created from staging's state into its root. That copy
// serves a promotion that has no access to staging.
func (c releasePromoteCommand) recordStagingNamespace(ctx context.Context, s *operator.Session) error {
	file := filepath.Join(c.Staging, release.NamespaceFile)
	if exists(filepath.Join(c.Staging, "foundation.auto.tfvars.json")) {
		return nil
	}
	namespace, err := c.readNamespace(ctx)
	var recorded release.Namespace
	switch known := readJSON(file, &recorded) == nil; {
	case err != nil && known:
		step(s, "staging's state cannot be read from here, or has no namespace, so %s says which one counts", file)
		return ctx.Err()
	case err != nil:
		return fmt.Errorf("%s is missing, and staging's state does not say which namespace it has: %w", file, err)
	case namespace == recorded:
		return nil
	}
	step(s, "staging is now the namespace %s with the UID %s; commit %s", namespace.Name, namespace.UID, file)
	return writeJSON(file, namespace)
}

func (c releasePromoteCommand) readNamespace(ctx context.Context) (namespace release.Namespace, err error) {
	if err := requireRoot("--staging", c.Staging); err != nil {
		return namespace, err
	}
	terraform, err := initRoot(ctx, tfprogram.For(c.Staging, c.Production), c.Staging)
	if err != nil {
		return namespace, err
	}
	outputs, err := terraform.Output(ctx)
	if err != nil {
		return namespace, err
	}
	if json.Unmarshal(outputs["namespace"].Value, &namespace) != nil || namespace.UID == "" {
		return namespace, errors.New(`apply staging with an output "namespace" that has its name and uid`)
	}
	return namespace, nil
}
