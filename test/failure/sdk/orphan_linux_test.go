//go:build nightly

package sdk_test

import "syscall"

// diesWithItsParent: a run that is killed leaves no test behind.
func diesWithItsParent() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}
