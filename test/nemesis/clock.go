package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"time"
	_ "unsafe" // for go:linkname
)

// wallOffset is what time.Now adds to the machine's clock, in seconds, when the build puts a changed time.go in the place of Go's
// own, as make nemesis does; in any other build nobody reads it. Nothing from outside can do the same for one process: a time
// namespace moves the monotonic clock only, and a static program does not load a library that answers for the kernel.
//
//nolint:gochecknoglobals // the variable belongs to package time
//go:linkname wallOffset time.wallOffset
var wallOffset int64

// obey reads what the nemesis tells a worker process: lines with the seconds by which its wall clock is off. It ends the
// process when the nemesis is gone.
func obey(from io.Reader) {
	lines := bufio.NewScanner(from)
	for lines.Scan() {
		var seconds int64
		if _, err := fmt.Sscanf(lines.Text(), "clock %d", &seconds); err == nil {
			wallOffset = seconds
		}
	}
	os.Exit(1)
}

// longestClockDelay is how late a moved clock can make a dbos.Sleep end. The SDK records the end by one worker's clock, which may be two
// minutes ahead. After a takeover it sets a timer by another's, which may be two minutes behind. Correcting the clock changes neither.
const longestClockDelay = 4 * time.Minute

// moveWorkersClock moves the wall clock of one worker by one or two minutes in either direction, and back.
func (k *striker) moveWorkersClock(ctx context.Context, p strike, dice *rand.Rand) (int, error) {
	seconds := 60 + dice.Int64N(60)
	if dice.IntN(2) == 0 {
		seconds = -seconds
	}
	hit := k.crew[p.Replica].tell(fmt.Sprintf("clock %d\n", seconds))
	_ = pause(ctx, p.Length)
	k.crew[p.Replica].tell("clock 0\n")
	return one(hit), nil
}

// tell writes a line to the process that runs now, if one does.
func (r *replica) tell(line string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.input == nil {
		return false
	}
	_, err := io.WriteString(r.input, line)
	return err == nil
}

// clockMoves says whether this program was built with a clock that can be moved.
func clockMoves() bool {
	before := time.Now().Round(0)
	wallOffset = 3600
	moved := time.Now().Round(0).Sub(before) > time.Minute
	wallOffset = 0
	return moved
}
