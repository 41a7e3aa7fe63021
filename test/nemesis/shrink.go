package main

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/kesita/platform/test/nemesis/checker"
)

// numbers choose strikes of a schedule, "3,17"; nil are all. Implements flag.Value.
type numbers []int

// String implements flag.Value.
func (n *numbers) String() string {
	words := make([]string, len(*n))
	for i, number := range *n {
		words[i] = strconv.Itoa(number)
	}
	return strings.Join(words, ",")
}

// Set implements flag.Value.
func (n *numbers) Set(text string) error {
	*n = numbers{}
	for word := range strings.SplitSeq(text, ",") {
		number, err := strconv.Atoi(word)
		if err != nil {
			return err
		}
		*n = append(*n, number)
	}
	return nil
}

// smallest leaves out halves of a schedule, then quarters, down to single strikes, as long as what is left still fails.
func smallest(strikes numbers, fails func(numbers) bool) numbers {
	for parts := 2; len(strikes) > 0; {
		size := (len(strikes) + parts - 1) / parts
		found := false
		for from := 0; from < len(strikes) && !found; from += size {
			rest := slices.Delete(slices.Clone(strikes), from, min(from+size, len(strikes))) // never nil: that would be all
			if found = fails(rest); found {
				strikes, parts = rest, max(parts-1, 2)
			}
		}
		if !found && size == 1 {
			break
		}
		if !found {
			parts = min(2*parts, len(strikes))
		}
	}
	return strikes
}

// shrink runs a schedule that breaks a promise again and again with fewer faults, and prints the fewest that still break one
// of the same rules. Load and timing throw dice of their own: a part that was lucky once is kept out of the result.
func shrink(ctx context.Context, o options, out io.Writer) int {
	try := func(strikes numbers) map[string]bool {
		o := o
		o.Strikes = strikes
		done := run(ctx, o, func(ctx context.Context, k *striker) error { return k.run(ctx, plan(o)) }, out)
		fmt.Fprintf(out, "%d strikes: %d violations, error %v\n", len(strikes), len(done.Report.Violations), done.Err)
		return brokenRules(done.Report)
	}
	all := numbers{}
	for _, s := range plan(o) {
		all = append(all, s.Number)
	}
	rules := try(all)
	if len(rules) == 0 {
		fmt.Fprintln(out, "the schedule breaks no promise: nothing to shrink")
		return 1
	}
	least := smallest(all, func(some numbers) bool {
		return ctx.Err() == nil && slices.ContainsFunc(slices.Collect(maps.Keys(try(some))), func(rule string) bool { return rules[rule] })
	})
	fmt.Fprintf(out, "%d of %d strikes are enough: make nemesis ADOPTED=%t SEED=%d DURATION=%s STRIKES=%s\n",
		len(least), len(all), o.Adopted, o.Seed, o.Duration, least.String())
	return 0
}

// brokenRules are the rules that a run broke.
func brokenRules(r checker.Report) map[string]bool {
	rules := map[string]bool{}
	for _, v := range r.Violations {
		rules[v.Rule] = true
	}
	return rules
}
