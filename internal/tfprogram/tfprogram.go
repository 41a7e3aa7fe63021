// Package tfprogram chooses between Terraform and OpenTofu. The staging test and the promotion must agree, because each program
// rewrites the other's lock file.
package tfprogram

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
)

// For returns "tofu" if OpenTofu has initialised the first of the roots that has a lock file, or is all that is installed.
// Otherwise it returns "terraform".
func For(roots ...string) string {
	if _, err := exec.LookPath("tofu"); err != nil {
		return "terraform"
	}
	if _, err := exec.LookPath("terraform"); err != nil {
		return "tofu"
	}
	for _, root := range roots {
		if lock, err := os.ReadFile(filepath.Join(root, ".terraform.lock.hcl")); bytes.Contains(lock, []byte("opentofu")) {
			return "tofu"
		} else if err == nil {
			break
		}
	}
	return "terraform"
}
