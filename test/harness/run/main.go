// Run calls go test with the flags and packages that it is given, says how far it is, and ends a failure with the command
// that repeats just it. A skipped test is a failure: it proves nothing.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/kesita/platform/test/harness/postgres"
)

// silence is how long nothing is said before a line tells what runs.
const silence = 20 * time.Second

func main() {
	// An interrupt reaches go test as well, which ends its tests. This program waits for it.
	signal.Notify(make(chan os.Signal, 1), os.Interrupt, syscall.SIGTERM)
	say := func(step string) { fmt.Fprintln(os.Stderr, step) }
	folder, err := postgres.Find(context.Background(), 0, say) // before the tests, whose clocks would run meanwhile
	if err != nil {
		say(err.Error())
		os.Exit(1)
	}
	say("PostgreSQL: " + folder)
	os.Exit(run(os.Args[1:], os.Stdout))
}

// run returns the exit status.
func run(args []string, out io.Writer) int {
	command := exec.Command("go", append([]string{"test", "-json", "-count=1"}, args...)...)
	command.Stderr = os.Stderr
	stdout, err := command.StdoutPipe()
	if err == nil {
		err = command.Start()
	}
	if err != nil {
		fmt.Fprintln(out, err)
		return 1
	}
	report := newReport(out, flags(args))
	follow(report, read(stdout))
	ended := command.Wait()
	repeat := report.end()
	if path := os.Getenv("FAILURES"); path != "" && len(repeat) > 0 {
		if err := note(path, repeat); err != nil {
			fmt.Fprintln(out, err)
		}
	}
	if ended != nil || len(repeat) > 0 || len(report.passed) == 0 {
		return 1
	}
	return 0
}

// note appends lines to the file that whoever runs several of these shows at the end.
func note(path string, lines []string) error {
	file, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(file, strings.Join(lines, "\n"))
	return errors.Join(err, file.Close())
}

// follow passes events on until they end, and lets the report speak when they say nothing for a while.
func follow(r *report, events <-chan event) {
	quiet := time.NewTicker(silence)
	defer quiet.Stop()
	for {
		select {
		case e, more := <-events:
			if !more {
				return
			}
			if r.add(e) {
				quiet.Reset(silence)
			}
		case <-quiet.C:
			r.progress()
		}
	}
}

// read decodes the events of go test -json.
func read(from io.Reader) <-chan event {
	events := make(chan event)
	go func() {
		defer close(events)
		for decoder := json.NewDecoder(from); ; {
			var e event
			err := decoder.Decode(&e)
			if err == nil {
				events <- e
				continue
			}
			if !errors.Is(err, io.EOF) {
				events <- event{Action: "build-output", Output: fmt.Sprintf("read the events of go test: %v\n", err)}
				_, _ = io.Copy(io.Discard, from) // go test must not wait for a reader
			}
			return
		}
	}()
	return events
}

// flags are those arguments that a repetition of one test needs as well.
func flags(args []string) (kept []string) {
	for _, arg := range args {
		if strings.HasPrefix(arg, "-race") || strings.HasPrefix(arg, "-tags") || strings.HasPrefix(arg, "-modfile") {
			kept = append(kept, arg)
		}
	}
	return kept
}
