package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness/leak"
	"github.com/kesita/platform/test/nemesis/checker"
)

// dressSQL gives a submitted workflow what the SDK's other callers may give it: a priority, a partition key, a delay and a
// time limit. Who takes a workflow over must keep all of them. A workflow of the SDK's own API has no configured instance.
const dressSQL = `update dbos.workflow_status set priority = $2, queue_partition_key = nullif($3, ''),
	status = case when $4 > 0 then 'DELAYED' else status end,
	delay_until_epoch_ms = case when $4 > 0 then floor(extract(epoch from clock_timestamp()) * 1000) + $4 end,
	workflow_timeout_ms = nullif($5::bigint, 0), application_name = $6,
	class_name = case when name not like 'load.plain-%' then class_name end,
	config_name = case when name not like 'load.plain-%' then config_name end where workflow_uuid = $1`

// kinds of workflows and their shares.
func kindOf(n int) string {
	switch {
	case n < 55:
		return "load.steps"
	case n < 75:
		return "load.parent"
	case n < 90:
		return "load.sleep"
	case n < 98:
		return "load.fail"
	}
	return "load.poison"
}

// generator submits work at a rate until its context ends.
type generator struct {
	o       options
	s       *site
	history *recorder

	mu  sync.Mutex
	ids []string
}

// one is a workflow that is drawn.
func (g *generator) one(dice *rand.Rand, n int) (workflow.Request, []any) {
	kind := kindOf(dice.IntN(100))
	if kind == "load.poison" && n%3 != 0 { // each costs four workers
		kind = "load.steps"
	}
	if g.o.isPlain(n%g.o.Versions) && n/g.o.Versions%2 == 0 && kind != "load.fail" && kind != "load.poison" {
		kind = "load.plain-" + kind[len("load."):]
	}
	id := fmt.Sprintf("%s/%06d", kind[len("load."):], n)
	t := task{ID: id, Steps: 1 + dice.IntN(4), Pause: g.pause(dice), Note: leak.Secret()}
	delay, limit, part := 0, 0, ""
	if dice.IntN(8) == 0 {
		delay = 1 + dice.IntN(int(g.o.profile().Lease.Milliseconds()))
	}
	if dice.IntN(4) == 0 {
		part = fmt.Sprintf("part-%d", dice.IntN(3))
	}
	if dice.IntN(10) == 0 {
		limit = int(g.o.profile().Lease.Milliseconds()) * (2 + dice.IntN(20))
	}
	return workflow.Request{Queue: work, Workflow: kind, ID: id, Input: t}, []any{id, dice.IntN(3), part, delay, limit, owner(n)}
}

// owner is the application of workflow number n: one in ten is foreign, and nobody may touch it.
func owner(n int) string {
	if n%10 == 9 {
		return foreign
	}
	return application
}

// pause is how long a step keeps its transaction open, in milliseconds: never so long that the session's limit ends it.
func (g *generator) pause(dice *rand.Rand) int {
	t := g.o.profile()
	mean := t.Scan / 3
	if g.o.LongSteps {
		mean = t.IdleInTransaction
	}
	return int(min(time.Duration(dice.ExpFloat64()*float64(mean)), t.IdleInTransaction/2).Milliseconds())
}

// run submits until ctx ends. What was not confirmed counts as not accepted.
func (g *generator) run(ctx context.Context) error {
	var clients []*workflow.Client
	for i := range g.o.Versions {
		client, err := workflow.OpenClient(ctx, g.s.url(g.s.front, g.s.logins.API), application, versionOf(i))
		if err != nil {
			return err
		}
		clients = append(clients, client)
	}
	pool, err := pgxpool.New(ctx, g.s.url(g.s.front, g.s.submitter()))
	if err != nil {
		return err
	}
	defer pool.Close()
	dice := rand.New(rand.NewPCG(g.o.Seed, 2))
	next := time.NewTicker(time.Duration(float64(time.Second) / g.o.Rate))
	defer next.Stop()
	for n := 1; ; n++ {
		select {
		case <-ctx.Done():
			return nil
		case <-next.C:
		}
		request, dress := g.one(dice, n)
		if position, ok := g.submit(ctx, clients[n%len(clients)], pool, request, dress); ok && owner(n) == application {
			g.accepted(request.ID, position)
		}
	}
}

// submit returns a place in the server's log behind the commit: a standby that has replayed up to there has the workflow.
func (g *generator) submit(ctx context.Context, client *workflow.Client, pool *pgxpool.Pool, request workflow.Request, dress []any) (position int64, ok bool) {
	limited, cancel := context.WithTimeout(ctx, g.o.profile().Lease)
	defer cancel()
	err := pgx.BeginFunc(limited, pool, func(tx pgx.Tx) error {
		if err := client.Submit(limited, tx, request); err != nil {
			return err
		}
		_, err := tx.Exec(limited, dressSQL, dress...)
		return err
	})
	if err == nil {
		err = pool.QueryRow(limited, `select (pg_current_wal_insert_lsn() - '0/0')::bigint`).Scan(&position)
	}
	return position, err == nil
}

// accepted notes a workflow that must not be lost.
func (g *generator) accepted(id string, position int64) {
	g.history.note(checker.Event{Kind: checker.Submitted, Workflow: id, Position: position})
	g.mu.Lock()
	defer g.mu.Unlock()
	g.ids = append(g.ids, id)
}

func (g *generator) count() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.ids)
}

// recent is one of the last accepted workflows.
func (g *generator) recent(dice *rand.Rand) string {
	g.mu.Lock()
	defer g.mu.Unlock()
	const last = 12
	if len(g.ids) == 0 {
		return ""
	}
	return g.ids[len(g.ids)-1-dice.IntN(min(last, len(g.ids)))]
}
