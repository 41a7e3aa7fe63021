package deploy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/hashicorp/terraform-exec/tfexec"

	"github.com/kesita/platform/internal/variables"
)

// lockTimeout lets a plan wait for the apply of an earlier release.
const lockTimeout = "30m"

// initRoot runs terraform init in a root, whose backend may be configured in backend.hcl.
func initRoot(ctx context.Context, program, folder string) (*tfexec.Terraform, error) {
	if os.Getenv("TF_WORKSPACE") != "" { // terraform-exec drops it, and would plan another workspace
		return nil, errors.New("TF_WORKSPACE is not supported; unset it, and choose the workspace with terraform workspace select")
	}
	program, err := exec.LookPath(program)
	if err != nil {
		return nil, fmt.Errorf("find Terraform or OpenTofu: %w", err)
	}
	// Providers and provisioners must not inherit the key. SetEnv cannot remove it, because that refuses the user's TF_VAR_ variables.
	if err := os.Unsetenv(variables.SigningKey); err != nil {
		return nil, err
	}
	terraform, err := tfexec.NewTerraform(folder, program)
	if err != nil {
		return nil, err
	}
	var options []tfexec.InitOption
	if exists(filepath.Join(folder, "backend.hcl")) {
		options = append(options, tfexec.BackendConfig("backend.hcl"))
	}
	if err := terraform.Init(ctx, options...); err != nil {
		return nil, fmt.Errorf("terraform init in %s: %w", folder, err)
	}
	return terraform, nil
}

// planRoot saves a plan of a root in file, and returns the plan as text and as JSON. Terraform's warnings go to warnings.
func planRoot(ctx context.Context, program, folder, file string, warnings io.Writer) (text string, document []byte, err error) {
	terraform, err := initRoot(ctx, program, folder)
	if err != nil {
		return "", nil, err
	}
	var printed, shown bytes.Buffer
	terraform.SetStdout(&printed)
	if _, err := terraform.Plan(ctx, tfexec.Out(file), tfexec.LockTimeout(lockTimeout)); err != nil {
		return "", nil, fmt.Errorf("terraform plan in %s: %w", folder, err)
	}
	if at := bytes.Index(printed.Bytes(), []byte("\nWarning: ")); at >= 0 {
		_, _ = warnings.Write(printed.Bytes()[at:])
	}
	// The rules need members of the JSON that the parsed plan leaves out.
	terraform.SetStdout(&shown)
	if _, err = terraform.ShowPlanFile(ctx, file); err == nil {
		terraform.SetStdout(io.Discard)
		text, err = terraform.ShowPlanFileRaw(ctx, file)
	}
	if err != nil {
		return "", nil, fmt.Errorf("terraform show in %s: %w", folder, err)
	}
	return text, shown.Bytes(), nil
}
