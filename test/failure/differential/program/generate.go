package program

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

const (
	rounds = 3
	// unlimited is how many workflows a round starts outside the queues with limits.
	unlimited = 9
	// mostEvents is how many events a round has before a Cut or a Lock.
	mostEvents = 3
	// mostKills is the limit for one round, which is as long as a step stops. After a third kill, workflows make their last attempts
	// one at a time, and would never all be at their stops. Workflows that wait through several rounds meet more kills.
	mostKills = 2
)

type generator struct {
	*rand.Rand
	round int
	// workflows and ops count what has been given an ID.
	workflows, ops int
}

// Generate returns the program of a seed.
func Generate(seed uint64) Program {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 0))}
	var p Program
	for g.round = 1; g.round <= rounds; g.round++ {
		var r Round
		for range unlimited {
			r.Workflows = append(r.Workflows, g.root())
		}
		r.Events = g.events(r.Workflows)
		limited := Queues()[1:]
		for _, i := range g.Perm(len(limited))[:2] {
			r.Workflows = append(r.Workflows, g.batch(limited[i])...)
		}
		p.Rounds = append(p.Rounds, r)
	}
	for round := 1; round <= rounds; round++ {
		beacon := Workflow{ID: Beacon(round), Ops: []Op{g.op(Op{Kind: Receive, Until: round}), g.op(Op{Kind: SetEvent})}}
		p.Rounds[0].Workflows = append(p.Rounds[0].Workflows, beacon)
	}
	addOutages(p, seed)
	style := &generator{Rand: rand.New(rand.NewPCG(seed, 4))} // as in addOutages
	for _, round := range p.Rounds {
		for i := range round.Workflows {
			style.addHabits(&round.Workflows[i])
		}
	}
	return p
}

// addHabits gives a workflow and its descendants anonymous steps, locks and deferred calls.
func (g *generator) addHabits(w *Workflow) {
	w.Exclusive, w.Tracked = g.oneIn(3), g.oneIn(2)
	var visit func(ops []Op)
	visit = func(ops []Op) {
		for i := range ops {
			switch op := &ops[i]; op.Kind {
			case Step, Transaction:
				op.Anonymous, op.Locked = g.oneIn(2), op.Until == 0 && g.oneIn(3)
			case Child:
				g.addHabits(op.Child)
				visit(op.Inner)
			default:
			}
		}
	}
	visit(w.Ops)
}

// addOutages gives one round a switchover, and another a restart or a read-only server. It has random numbers of its own, so that a
// change here leaves the workflows and the other events of a seed as they are.
func addOutages(p Program, seed uint64) {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 3))}
	lasting := Event{Kind: pick(g, Restart, ReadOnly), Duration: pick(g, 2*time.Second, Timing().Lease+time.Second)}
	order := g.Perm(rounds)
	for i, event := range []Event{{Kind: Switchover}, lasting} {
		round := &p.Rounds[order[i]]
		round.Events = slices.Insert(round.Events, 0, event)
	}
}

func pick[T any](g *generator, choices ...T) T { return choices[g.IntN(len(choices))] }

func (g *generator) oneIn(n int) bool { return g.IntN(n) == 0 }

func (g *generator) op(op Op) Op {
	g.ops++
	op.ID = fmt.Sprint("o", g.ops)
	return op
}

// workflow returns a workflow with a few quick operations on both sides of middle.
func (g *generator) workflow(queue string, middle Op) Workflow {
	g.workflows++
	w := Workflow{ID: fmt.Sprint("w", g.workflows), Queue: queue, Ops: slices.Concat(g.quick(), []Op{middle}, g.quick())}
	if g.oneIn(2) {
		w.Ops = slices.Concat([]Op{g.op(Op{Kind: Write})}, w.Ops, []Op{g.op(Op{Kind: Write})})
		if g.oneIn(2) {
			w.Ops = append(w.Ops, g.op(Op{Kind: Close}))
		}
	}
	return w
}

// root returns a workflow that no limit holds back.
func (g *generator) root() Workflow {
	middle := g.stop(2)
	if g.oneIn(12) {
		middle = g.op(Op{Kind: Sleep, Duration: 3 * time.Second})
	}
	w := g.workflow(pick(g, "", Open), middle)
	if g.oneIn(6) {
		// An outage has these codes too, but here they are the statement's own.
		w.Ops = append(w.Ops, g.op(Op{Kind: Refusal, Code: pick(g, "25006", "53400", "57014", "58P01")}))
	}
	if g.round < rounds && g.oneIn(4) {
		w.Ops = append(w.Ops, g.wait(g.round+1+g.IntN(rounds-g.round)), g.op(Op{Kind: Transaction}))
	}
	w.Fails = g.oneIn(8)
	return w
}

// batch returns more workflows than the queue can run at once.
func (g *generator) batch(q Queue) (batch []Workflow) {
	partitions := []string{""}
	if q.PerPartition > 0 {
		partitions = []string{"a", "b"}
	}
	for _, partition := range partitions {
		prioritized, order := g.oneIn(2), g.Perm(q.Capacity()+1)
		for i := range q.Capacity() + 2 {
			w := g.workflow(q.Name, g.stop(0))
			w.Partition = partition
			// The first is the most urgent, because it may start before the others are enqueued.
			if prioritized && q.Capacity() == 1 {
				if w.Priority = 1; i > 0 {
					w.Priority = uint(2 + order[i-1])
				}
			}
			batch = append(batch, w)
		}
	}
	return batch
}

// quick returns up to two operations that do not stop.
func (g *generator) quick() (ops []Op) {
	for range g.IntN(3) {
		op := Op{Kind: pick(g, Step, Step, Transaction, Transaction, Refusal, Sleep, Parallel)}
		switch op.Kind {
		case Refusal:
			op.Code = pick(g, "23505", "22012")
		case Sleep:
			op.Duration = 50 * time.Millisecond
		case Parallel:
			op.Inner = []Op{g.op(Op{Kind: Step}), g.op(Op{Kind: Step})}
		default:
		}
		ops = append(ops, g.op(op))
	}
	return ops
}

// stop returns an operation that lasts until this round opens. depth is how many generations of children it may have.
func (g *generator) stop(depth int) Op {
	kinds := []Kind{Step, Step, Transaction, Parallel, Receive}
	if depth > 0 {
		kinds = append(kinds, Child, Child, Child)
	}
	switch pick(g, kinds...) {
	case Step:
		return g.gatedStep()
	case Transaction:
		return g.op(Op{Kind: Transaction, Until: g.round})
	case Parallel:
		return g.op(Op{Kind: Parallel, Hasty: g.oneIn(2), Inner: []Op{g.gatedStep(), g.op(Op{Kind: Step}), g.gatedStep()}})
	case Child:
		op := Op{Kind: Child, Limited: g.oneIn(2), Child: new(g.workflow(pick(g, "", "", Open), g.stop(depth-1)))}
		if !g.oneIn(3) {
			op.Inner = []Op{g.stop(0)}
		}
		return g.op(op)
	default:
		return g.wait(g.round)
	}
}

func (g *generator) gatedStep() Op {
	return g.op(Op{Kind: Step, Until: g.round, Stubborn: g.oneIn(4), Connected: g.oneIn(3)})
}

func (g *generator) wait(until int) Op {
	return g.op(Op{Kind: pick(g, Receive, GetEvent), Until: until})
}

// events returns the events of a round. They aim at stops of the given workflows, all of which will be reached.
func (g *generator) events(workflows []Workflow) (events []Event) {
	var all, gates []string
	for _, w := range workflows {
		for _, op := range w.Stops(g.round) {
			if all = append(all, op.ID); op.Kind == Step || op.Kind == Transaction {
				gates = append(gates, op.ID)
			}
		}
	}
	if len(gates) == 0 {
		return []Event{{Kind: Roll}}
	}
	// All events of a round follow one stop from process to process, because repeated bad luck is what recovery finds hardest.
	target := []string{pick(g, all...)}
	last, count := pick(g, Cut, Cut, Lock, ""), g.IntN(mostEvents+1)
	if last == "" {
		count = max(count, 1)
	}
	kills := 0
	for range count {
		event := Event{Kind: pick(g, Kill, Kill, Kill, Kill, Roll, Roll, Reset, Hangup)}
		if event.Kind == Kill {
			if kills++; kills > mostKills {
				event.Kind = Roll
			}
		}
		if event.Kind != Roll {
			event.Stops = target
		}
		events = append(events, event)
	}
	switch last {
	case Cut:
		g.Shuffle(len(gates), func(i, j int) { gates[i], gates[j] = gates[j], gates[i] })
		linger := pick(g, time.Second, time.Second, Timing().UnrunClaim+time.Second)
		return append(events, Event{Kind: Cut, Stops: gates[:(len(gates)+1)/2], Duration: linger})
	case Lock:
		table := pick(g, "effect", "effect", "dbos.operation_outputs")
		return append(events, Event{Kind: Lock, Table: table, Duration: Timing().Transaction + time.Second/2})
	default:
		return events
	}
}
