// Mutants breaks the code with one patch at a time and runs the test that must notice. The patches lie beside it, in one
// folder a mechanism; the head of each names the rule that it breaks and the test. The tree itself is never changed.
//
// To write a mutant, or to renew one that no longer applies, break the code by hand, put the output of git diff -U1 behind the head,
// and take the change back. In Terraform, change a line that occurs once in its file and use -U0, so that its neighbours are free to change.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// How many tests run side by side. Each starts a PostgreSQL server of its own, and then mostly waits. Those below ./test hold real
// workers to deadlines: they are fewer, and come when the others have ended.
const atOnce, atOnceWithWorkers = 5, 3

func main() {
	passed := flag.Bool("passed", false, "the caller runs the tests on the unbroken code, as make check does")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, flag.Args(), *passed)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// run tries each mutant whose path contains one of the words; without words, all.
func run(ctx context.Context, words []string, passed bool) error {
	all, err := load("test/nemesis/mutants", words)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "mutants")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	b, err := newBench(dir)
	if err != nil {
		return err
	}
	packages := slices.Sorted(maps.Keys(all))
	errs := make([]error, len(packages))
	for _, workers := range []bool{false, true} {
		places := make(chan struct{}, map[bool]int{false: atOnce, true: atOnceWithWorkers}[workers])
		var group sync.WaitGroup
		for i, pkg := range packages {
			if strings.HasPrefix(pkg, "./test/") == workers {
				group.Go(func() { errs[i] = b.tryAll(ctx, pkg, all[pkg], places, passed) })
			}
		}
		group.Wait()
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	fmt.Println("each mutant was noticed")
	return ctx.Err()
}

// tryAll returns nil when each mutant of a package was noticed. Whatever runs takes one of the places.
func (b bench) tryAll(ctx context.Context, pkg string, all []mutant, places chan struct{}, passed bool) error {
	places <- struct{}{}
	err := b.compile(ctx, pkg, b.binary(pkg), b.readers)
	if err == nil && !passed {
		fmt.Printf("%s: the tests on the unbroken code\n", pkg)
		err = b.unbroken(ctx, pkg, all)
	}
	<-places
	if err != nil {
		return err
	}
	var tries sync.WaitGroup
	var lost atomic.Int64
	for _, m := range longestFirst(all) {
		places <- struct{}{}
		tries.Go(func() {
			began := time.Now()
			err := b.try(ctx, m)
			<-places
			if err == nil {
				fmt.Printf("ok    %6s  %s\n", time.Since(began).Round(time.Second), m.path)
				return
			}
			lost.Add(1)
			fmt.Printf("FAIL  %s: %v\n      rule: %s\n", m.path, err, m.rule)
		})
	}
	tries.Wait()
	if lost.Load() > 0 {
		return fmt.Errorf("%s: %d mutants were not noticed", pkg, lost.Load())
	}
	return nil
}

// longestFirst begins with the mutants that are compiled, so that the machine does not wait for one of them alone at the end.
func longestFirst(all []mutant) []mutant {
	return slices.Concat(
		slices.DeleteFunc(slices.Clone(all), func(m mutant) bool { return !m.compiled() }),
		slices.DeleteFunc(slices.Clone(all), mutant.compiled))
}
