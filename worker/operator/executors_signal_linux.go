package operator

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
)

// signalWorker signals the first process that runs this program in this container. Later ones are
// its children, or other commands.
func signalWorker(name string) error {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return fmt.Errorf("list processes: %w", err)
	}
	var found []int
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err == nil && pid != os.Getpid() && sameAsOwn(entry.Name(), "exe") && sameAsOwn(entry.Name(), "root") {
			found = append(found, pid)
		}
	}
	if len(found) == 0 {
		return errors.New("no other process in this container runs this program")
	}
	pid := slices.Min(found)
	if pid == 1 {
		return errors.New("the worker is process 1, which ignores these signals: set share_process_namespace = true")
	}
	signals := map[string]syscall.Signal{"0": 0, "KILL": syscall.SIGKILL, "STOP": syscall.SIGSTOP}
	return os.NewSyscallError("kill", syscall.Kill(pid, signals[name]))
}

// sameAsOwn reports whether a link in /proc leads to the same file for another process as for this one.
func sameAsOwn(pid, link string) bool {
	own, ownErr := os.Stat(filepath.Join("/proc/self", link))
	other, otherErr := os.Stat(filepath.Join("/proc", pid, link))
	return ownErr == nil && otherErr == nil && os.SameFile(own, other)
}
