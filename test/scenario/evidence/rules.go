package evidence

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kesita/platform/coordination/journal"
)

// Result is what became of one rule.
type Result struct {
	Rule string
	// Measure says in numbers what was looked at.
	Measure string
	// Faults say what broke the rule, one each; none means that it held.
	Faults faults
}

type faults []string

func (f *faults) add(format string, values ...any) { *f = append(*f, fmt.Sprintf(format, values...)) }

// Held reports whether every rule held.
func Held(results []Result) bool {
	return !slices.ContainsFunc(results, func(r Result) bool { return len(r.Faults) > 0 })
}

// Judge applies every rule. What is not in the evidence counts against a rule.
func Judge(e Evidence) []Result {
	rules := []struct {
		name  string
		check func(Evidence, *faults) (measure string)
	}{
		{"each service lost a worker at work", lostAtWork},
		{"each lost lease was revoked by a peer", revoked},
		{"interrupted work was finished by a peer, once", takenOver},
		{"no checkpoint was lost or made again", checkpointsKept},
		{"every job is there once and has an end", thereOnce},
		{"nothing ran more often than takeovers explain", claimsExplained},
		{"nothing but unreadable documents was refused", onlyDocumentsFailed},
		{"every finished job published one result", publishedOnce},
		{"the provider executed every request once", executedOnce},
		{"a question was answered across the kill", answerUsed},
		{"no passage is missing or indexed twice", passagesOnce},
		{"the search finds what was indexed", searchFinds},
		{"the killed worker is back, with a new lease", killedIsBack},
		{"the frozen worker ended itself, and is back", frozenIsBack},
		{"every worker is ready and has a lease", allReady},
		{"no other worker ended", nobodyElseEnded},
	}
	results := make([]Result, len(rules))
	for i, rule := range rules {
		results[i].Rule = rule.name
		results[i].Measure = rule.check(e, &results[i].Faults)
	}
	return results
}

func lostAtWork(e Evidence, f *faults) string {
	held := 0
	for _, s := range e.Services {
		held += len(s.Loss.Held)
		if !slices.ContainsFunc(s.Loss.Held, UnderWay) {
			f.add("%s lost no worker that had a checkpoint behind it and a step under way", s.Name)
		}
	}
	return Count(held, "workflow")
}

func revoked(e Evidence, f *faults) string {
	var longest time.Duration
	for _, s := range e.Services {
		lost, known := s.Executors[s.Loss.ExecutorID]
		switch {
		case !known:
			f.add("the lease table of %s does not know %s", s.Name, s.Loss.Worker)
		case lost.State != "revoked":
			f.add("the lease of %s is %s", s.Loss.Worker, lost.State)
		case lost.RevokedBy == lost.ID || s.worker(lost.RevokedBy) == s.Loss.Worker:
			f.add("%s was revoked by itself", s.Loss.Worker)
		case lost.RevokedAt.Before(lost.ExpireAt):
			f.add("%s was revoked before its lease had expired", s.Loss.Worker)
		default:
			longest = max(longest, lost.RevokedAt.Sub(lost.ExpireAt))
		}
	}
	return fmt.Sprintf("at most %.1f s after it ended", longest.Seconds())
}

func takenOver(e Evidence, f *faults) string {
	count := 0
	for s, held := range e.interrupted() {
		name := s.Name + ": " + s.Document(held.WorkflowID)
		moves := slices.DeleteFunc(s.lost(held.WorkflowID), func(t Takeover) bool { return t.Lost != held.ExecutorID })
		now, known := s.Histories[held.WorkflowID]
		switch {
		case !known:
			f.add("%s is not in the journal any more", name)
		case len(moves) != 1:
			f.add("%s was taken over %d times", name, len(moves))
		case moves[0].Action != "reenqueued":
			f.add("%s was %s", name, moves[0].Action)
		case now.ExecutorID == held.ExecutorID:
			f.add("%s was claimed by nobody else", name)
		case !now.State.Terminal():
			f.add("%s is still %s", name, now.State)
		default:
			count++
		}
	}
	return Count(count, "workflow")
}

func checkpointsKept(e Evidence, f *faults) string {
	count := 0
	for s, held := range e.interrupted() {
		now := s.Histories[held.WorkflowID].Checkpoints
		for i, before := range held.Checkpoints {
			if i >= len(now) || !same(now[i], before) {
				f.add("%s: checkpoint %s of %s is not what it was", s.Name, before.Name, s.Document(held.WorkflowID))
			}
			count++
		}
	}
	return Count(count, "checkpoint")
}

func same(a, b journal.Checkpoint) bool {
	return a.Number == b.Number && a.Name == b.Name && a.StartedAt.Equal(b.StartedAt) && a.CompletedAt.Equal(b.CompletedAt)
}

func thereOnce(e Evidence, f *faults) string {
	count := 0
	for _, s := range e.Services {
		if len(s.Items) == 0 {
			f.add("nothing was submitted to %s", s.Name)
		}
		for _, id := range s.Extra {
			f.add("%s: %s was submitted by nobody", s.Name, id)
		}
	}
	for s, i := range e.items() {
		h, known := s.Histories[i.WorkflowID]
		switch {
		case i.Rows != 1:
			f.add("%s: %s is there %d times", s.Name, i.Document, i.Rows)
		case !known:
			f.add("%s: the workflow of %s is not in the journal", s.Name, i.Document)
		case !h.State.Terminal():
			f.add("%s: the workflow of %s is still %s", s.Name, i.Document, h.State)
		case !i.Settled:
			f.add("%s: %s is still %s", s.Name, i.Document, i.State)
		default:
			count++
		}
	}
	return Count(count, "job")
}

func claimsExplained(e Evidence, f *faults) string {
	claims := 0
	for s, i := range e.items() {
		h := s.Histories[i.WorkflowID]
		claims += h.Claims
		if expected := 1 + len(s.lost(i.WorkflowID)); h.Claims != expected {
			f.add("%s: %s was executed %d times, %d expected", s.Name, i.Document, h.Claims, expected)
		}
	}
	return Count(claims, "execution")
}

func onlyDocumentsFailed(e Evidence, f *faults) string {
	refused := 0
	for s, i := range e.items() {
		switch {
		case i.Failure == "":
		case i.Refused:
			refused++
		default:
			f.add("%s: %s failed: %s", s.Name, i.Document, i.Failure)
		}
	}
	return Count(refused, "document") + " refused"
}

func publishedOnce(e Evidence, f *faults) string {
	count := 0
	for s, i := range e.items() {
		expected := 1
		if i.Failure != "" {
			expected = 0
		}
		if i.Published != expected {
			f.add("%s: %s published %d times, %d expected", s.Name, i.Document, i.Published, expected)
		}
		count += i.Published
	}
	return Count(count, "result")
}

func answerUsed(e Evidence, f *faults) string {
	for _, i := range e.items() {
		if i.Answer != "" && strings.Contains(e.Clarified, i.Answer) {
			return Count(1, "question")
		}
	}
	f.add("no summary holds the user's answer")
	return ""
}

func executedOnce(e Evidence, f *faults) string {
	executed := 0
	known := map[string]bool{"": true}
	for _, i := range e.items() {
		if i.Key == "" {
			continue
		}
		keys := []string{i.Key}
		if i.Answer != "" {
			keys = append(keys, i.Key+"/1")
		}
		for _, key := range keys {
			known[key] = true
			times := e.Executions[key].Executed
			executed += times
			if times > 1 || times == 0 && i.Failure == "" {
				f.add("the request for %s was executed %d times", i.Document, times)
			}
		}
	}
	for key := range e.Executions {
		if !known[key] {
			f.add("the provider executed a request that nobody submitted: %s", key)
		}
	}
	return Count(executed, "request")
}

func passagesOnce(e Evidence, f *faults) string {
	passages := 0
	for s, i := range e.items() {
		passages += i.Passages
		if i.Doubled != 0 {
			f.add("%s: %d passages of %s are there twice", s.Name, i.Doubled, i.Document)
		}
		if i.Missing != 0 {
			f.add("%s: %d passages of %s are missing", s.Name, i.Missing, i.Document)
		}
	}
	if passages == 0 {
		f.add("no passage was indexed")
	}
	return Count(passages, "passage")
}

func searchFinds(e Evidence, f *faults) string {
	if len(e.Hits) == 0 {
		f.add("nothing was found for %s", e.Query)
	}
	return Count(len(e.Hits), "hit")
}

func killedIsBack(e Evidence, f *faults) string { return back(e, f, false) }
func frozenIsBack(e Evidence, f *faults) string { return back(e, f, true) }

// back looks at the workers that were killed, or at those that were frozen.
func back(e Evidence, f *faults, frozen bool) (measure string) {
	found := false
	for _, s := range e.Services {
		if s.Loss.Frozen != frozen {
			continue
		}
		found, measure = true, s.Loss.Reason
		if frozen && s.Loss.Reason == "" {
			f.add("the log of %s does not say why it ended", s.Loss.Worker)
		}
		for _, w := range s.Workers {
			if w.Name == s.Loss.Worker && frozen && w.Ended == 0 {
				f.add("%s did not end by itself", w.Name)
			}
		}
		if s.leases()[s.Loss.Worker] == 0 {
			f.add("%s has no new lease", s.Loss.Worker)
		}
	}
	if !found {
		f.add("there was no such worker")
	}
	return measure
}

// leases counts the active ones of each worker.
func (s *Service) leases() map[string]int {
	active := map[string]int{}
	for _, e := range s.Executors {
		if e.State == "active" && e.ID != s.Loss.ExecutorID {
			active[e.Worker]++
		}
	}
	return active
}

func allReady(e Evidence, f *faults) string {
	count := 0
	for _, s := range e.Services {
		count += len(s.Workers)
		if len(s.Workers) < 2 {
			f.add("%s has %s", s.Name, Count(len(s.Workers), "worker"))
		}
		for _, w := range s.Workers {
			if !w.Ready || s.leases()[w.Name] == 0 {
				f.add("%s is not ready, or has no lease", w.Name)
			}
		}
	}
	return Count(count, "worker")
}

func nobodyElseEnded(e Evidence, f *faults) string {
	for _, s := range e.Services {
		for _, w := range s.Workers {
			if w.Ended > 0 && w.Name != s.Loss.Worker {
				f.add("%s ended by itself", w.Name)
			}
		}
	}
	return ""
}
