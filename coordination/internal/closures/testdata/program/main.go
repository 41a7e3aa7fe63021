// Command program prints the Record of its anonymous functions. The tests edit its source.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"

	"github.com/kesita/platform/coordination/internal/closures"
)

var (
	steps []func() (any, error)
	total int
)

//go:noinline
func step(fn func() (any, error)) { steps = append(steps, fn) }

//go:noinline
func charge(id string) error { return os.Remove(id) }

//go:noinline
func refund(id string) error { return os.Remove(id) }

func helper(text string) string { return strings.ToUpper(text) }

func numbers() {
	step(func() (any, error) { total += 1000; return nil, nil }) // first
	step(func() (any, error) { total += 2000; return nil, nil }) // second
}

func calls(id string) {
	step(func() (any, error) { return nil, charge(id) }) // first
	step(func() (any, error) { return nil, refund(id) }) // second
}

func texts(id string) {
	step(func() (any, error) { return helper(id), charge("step-1") }) // first
	step(func() (any, error) { return helper(id), charge("step-2") }) // second
}

func arguments(id string) {
	step(func() (any, error) { return fmt.Println("paid", id) }) // first
	step(func() (any, error) { return fmt.Println("sent", id) }) // second
}

func nested(id string) {
	step(func() (any, error) { step(func() (any, error) { return nil, charge(id) }); return nil, nil }) // first
	step(func() (any, error) { step(func() (any, error) { return nil, refund(id) }); return nil, nil }) // second
}

//go:noinline
func generic[T any](value T) {
	step(func() (any, error) { return value, charge("") }) // first
	step(func() (any, error) { return value, refund("") }) // second
}

var all = []any{numbers, calls, texts, arguments, nested, generic[int], generic[string]}

func main() {
	if json.NewEncoder(os.Stdout).Encode(closures.OfApplication(nil)) != nil || len(all) == 0 || all[0] == nil {
		os.Exit(1)
	}
}
