//go:build !linux

package operator

import "errors"

func signalWorker(string) error { return errors.New("this command works only on Linux") }
