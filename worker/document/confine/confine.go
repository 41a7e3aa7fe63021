// Package confine runs the document parser in a child process, and applications do not need it. The documents come from strangers, so
// the child is held to a bound of memory and of time. Go cannot stop a parser inside of a process, and a worker that runs out of
// memory loses all its workflows.
//
// The child is the same program. Its main, and the TestMain of tests that read this way, begin with:
//
//	if confine.IsChild(os.Args[1:]) {
//		os.Exit(confine.Serve(os.Stdin, os.Stdout))
//	}
package confine

import (
	"bufio"
	"cmp"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"time"

	"github.com/kesita/platform/worker/document"
	"github.com/kesita/platform/worker/document/refusal"
)

// Bounds hold for each document. Both must be positive.
type Bounds struct {
	// Memory is what the child may use, in bytes.
	Memory int64
	// Time is how long it may take, without the wait for its turn.
	Time time.Duration
}

// Reader has one child, which it starts when it is needed, and which reads one document at a time. It is safe for concurrent use.
type Reader struct {
	bounds Bounds
	// turn holds the child while nobody uses it, or nil when there is none.
	turn chan *child
}

// New returns a reader. Close it.
func New(bounds Bounds) *Reader {
	r := &Reader{bounds: bounds, turn: make(chan *child, 1)}
	r.turn <- nil
	return r
}

// Close ends the child, unless a Read is using it: that one ends with its context.
func (r *Reader) Close() {
	select {
	case c := <-r.turn:
		c.end()
		r.turn <- nil
	default:
	}
}

// Read is document.Reader.Parse within the bounds; a document over one is refused as refusal.TooComplex. A child that cannot be
// started is refusal.Unavailable.
func (r *Reader) Read(ctx context.Context, raw []byte, hint document.Hint) (_ document.Document, err error) {
	var c *child
	select {
	case c = <-r.turn:
		defer func() { r.turn <- c }()
	case <-ctx.Done():
		return document.Document{}, ctx.Err()
	}
	for {
		fresh := c == nil
		if fresh {
			if c, err = start(ctx, r.bounds.Memory); err != nil {
				// Only the text: a broken pipe must not pass for a fault of the database.
				return document.Document{}, cmp.Or(ctx.Err(), fmt.Errorf("%w: start the reader: %s", refusal.Unavailable, err.Error()))
			}
		}
		read, err := c.ask(ctx, r.bounds.Time, raw, hint)
		if _, answered := refusal.Of(err); err == nil || answered {
			return read, err
		}
		c.end()
		c = nil
		switch {
		case ctx.Err() != nil:
			return document.Document{}, ctx.Err()
		case errors.Is(err, context.DeadlineExceeded):
			return document.Document{}, fmt.Errorf("%w: reading it takes more than %s", refusal.TooComplex, r.bounds.Time)
		case fresh: // one that was used before may have ended for another reason
			return document.Document{}, fmt.Errorf("%w: reading it takes more than %d MiB", refusal.TooComplex, r.bounds.Memory>>20)
		}
	}
}

// request is followed by the bytes of the document, answer by those of its sections. They are not inside, because gob would
// hold a second copy.
type request struct {
	Hint document.Hint
	Size int
}

type answer struct {
	Refusal  *refused
	Title    string
	Warnings []string
	// Sizes are those of name and text of each section.
	Sizes [][2]int
}

// refused is a refusal that came through the pipe.
type refused struct {
	Code refusal.Code
	Text string
}

func (r *refused) Error() string { return r.Text }
func (r *refused) Unwrap() error { return r.Code }

type child struct {
	command *exec.Cmd
	in      io.Writer
	out     *bufio.Reader
}

// start returns a child that is ready. It gets nothing of the environment, which has passwords, and what it writes when it
// crashes is dropped, because it may quote the document.
func start(ctx context.Context, memory int64) (*child, error) {
	program, err := os.Executable()
	if runtime.GOOS == "linux" && err == nil {
		program = "/proc/self/exe" // also when the file was replaced since
	} else if err != nil {
		program = os.Args[0]
	}
	command := exec.CommandContext(context.WithoutCancel(ctx), program, argument)
	command.Env = []string{"GOMAXPROCS=2"}
	in, inErr := command.StdinPipe()
	out, outErr := command.StdoutPipe()
	if err := errors.Join(inErr, outErr); err != nil {
		return nil, err
	}
	if err := command.Start(); err != nil {
		return nil, err
	}
	c := &child{command, in, bufio.NewReader(out)}
	defer context.AfterFunc(ctx, c.kill)()
	var ready bool
	if err := errors.Join(gob.NewEncoder(in).Encode(memory), gob.NewDecoder(c.out).Decode(&ready)); err != nil {
		c.end()
		return nil, fmt.Errorf("the program does not answer to %s: %w", argument, err)
	}
	return c, nil
}

// ask returns the document or its refusal. After any other error the child is of no use.
func (c *child) ask(ctx context.Context, limit time.Duration, raw []byte, hint document.Hint) (_ document.Document, err error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	spare := context.AfterFunc(ctx, c.kill)
	defer func() {
		if !spare() {
			err = ctx.Err()
		}
	}()
	if err := gob.NewEncoder(c.in).Encode(request{hint, len(raw)}); err != nil {
		return document.Document{}, err
	}
	if _, err := c.in.Write(raw); err != nil {
		return document.Document{}, err
	}
	var a answer
	if err := gob.NewDecoder(c.out).Decode(&a); err != nil {
		return document.Document{}, err
	}
	if a.Refusal != nil {
		return document.Document{}, a.Refusal
	}
	read := document.Document{Title: a.Title, Warnings: a.Warnings}
	for _, size := range a.Sizes {
		var both strings.Builder
		both.Grow(size[0] + size[1])
		if _, err := io.CopyN(&both, c.out, int64(size[0]+size[1])); err != nil {
			return document.Document{}, err
		}
		read.Sections = append(read.Sections, document.Section{Name: both.String()[:size[0]], Text: both.String()[size[0]:]})
	}
	return read, nil
}

func (c *child) kill() { _ = c.command.Process.Kill() } // it may have ended already

func (c *child) end() {
	if c != nil {
		c.kill()
		_ = c.command.Wait() // that it was killed
	}
}
