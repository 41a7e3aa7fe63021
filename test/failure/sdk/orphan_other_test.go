//go:build nightly && !linux

package sdk_test

import "syscall"

// diesWithItsParent: only Linux has such a thing.
func diesWithItsParent() *syscall.SysProcAttr { return nil }
