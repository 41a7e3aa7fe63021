// Command program prints the Record of its anonymous functions or, given records, what has become of theirs. The tests edit its source.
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

type request struct{ account, currency, channel, kind string }

//go:noinline
func send(r request) error { return os.Remove(r.kind) }

//go:noinline
func transfer(from, to string, rate float64) error { return os.Rename(from, to+fmt.Sprint(rate)) }

func order() {
	step(func() (any, error) { return nil, transfer("ours", "your", 1.1) }) // first
	step(func() (any, error) { return nil, transfer("your", "ours", 1.1) }) // second
}

func fractions(id string) {
	step(func() (any, error) { return nil, transfer(id, id, 1.1) }) // first
	step(func() (any, error) { return nil, transfer(id, id, 1.2) }) // second
}

func boxed() {
	step(func() (any, error) { return fmt.Println(1000) }) // first
	step(func() (any, error) { return fmt.Println(2000) }) // second
}

func structs() {
	step(func() (any, error) { return nil, send(request{"a", "eur", "web", "charge"}) }) // first
	step(func() (any, error) { return nil, send(request{"a", "eur", "web", "refund"}) }) // second
}

func fields(id string) {
	step(func() (any, error) { return &request{id, "eur", "a longer text", "charge"}, nil }) // first
	step(func() (any, error) { return &request{id, "eur", "a longer text", "refund"}, nil }) // second
}

var (
	closer interface{ Close() error } = os.Stdin
	syncer interface{ Sync() error }  = os.Stdin
)

func clients() {
	step(func() (any, error) { return nil, closer.Close() }) // first
	step(func() (any, error) { return nil, syncer.Sync() })  // second
}

//go:noinline
func apply(fn func(string) error) error { return fn("") }

func values() {
	step(func() (any, error) { return nil, apply(charge) }) // first
	step(func() (any, error) { return nil, apply(refund) }) // second
}

var charger, refunder = charge, refund

func variables(id string) {
	step(func() (any, error) { return nil, charger(id) })  // first
	step(func() (any, error) { return nil, refunder(id) }) // second
}

func choose(condition bool, yes, no string) string {
	if condition {
		return yes
	}
	return no
}

func choices(id string) {
	step(func() (any, error) { return nil, charge(choose(id == "x", "pay", long)) }) // first
	step(func() (any, error) { return nil, charge(choose(id == "x", "pad", long)) }) // second
}

const (
	ten  = "0123456789"
	long = ten + ten + ten + ten + ten + ten + ten + ten + ten + ten
)

// flags is a variable whose bytes could be those of a type's descriptor, and differ in each process.
var flags = [3]uint64{uint64(os.Getpid()), 0, 0x01010100 << 32}

func lookalikes() {
	step(func() (any, error) { return &flags, charge("") }) // first
	step(func() (any, error) { return &flags, refund("") }) // second
}

func twins(a, b string) {
	step(func() (any, error) { return nil, charge(a) }) // first
	step(func() (any, error) { return nil, charge(b) }) // second
}

var all = []any{
	order, fractions, boxed, structs, fields, clients, twins, numbers, calls, texts, arguments, nested, generic[int], generic[string],
	values, variables, choices, lookalikes,
}

func main() {
	var result any = closures.OfApplication(nil)
	var records []closures.Record
	if json.NewDecoder(os.Stdin).Decode(&records) == nil && records != nil {
		changes := map[string][]closures.Change{}
		for _, record := range records {
			for name := range record {
				changes[name] = append(changes[name], record.Compare(name))
			}
		}
		result = changes
	}
	if json.NewEncoder(os.Stdout).Encode(result) != nil || len(all) == 0 || all[0] == nil {
		os.Exit(1)
	}
}
