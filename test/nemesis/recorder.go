package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/test/nemesis/checker"
)

// anonymous is the executor of what a worker's login wrote without an identity. The rules know no lease of it.
const anonymous = "anonymous"

// dumpSQL: the audit in the order of its commits. Rows of one transaction stay in the order of their writing.
const dumpSQL = `select floor(extract(epoch from w.at) * 1000000)::bigint, floor(extract(epoch from w.begun) * 1000000)::bigint,
	floor(extract(epoch from pg_xact_commit_timestamp(w.xid::xid)) * 1000000)::bigint as committed,
	w.serial, w.xid::text, w.server, coalesce(w.executor, case when w.login = any ($1) then '` + anonymous + `' else '' end), w.source, w.key, w.old, w.new
  from audit.write w order by committed, w.serial`

// recorder writes the history of a run.
type recorder struct {
	mu     sync.Mutex
	file   *os.File
	out    *bufio.Writer
	err    error
	counts map[string]int
}

func record(path string) (*recorder, error) {
	file, err := os.Create(path)
	if err != nil {
		return nil, err
	}
	return &recorder{file: file, out: bufio.NewWriter(file), counts: map[string]int{}}, nil
}

// note writes one event; without a time it happened now.
func (r *recorder) note(e checker.Event) {
	if e.At == 0 {
		e.At = time.Now().UnixMicro()
	}
	line, err := json.Marshal(e)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.counts[e.Kind]++
	if err == nil {
		_, err = r.out.Write(append(line, '\n'))
	}
	if r.err == nil {
		r.err = err
	}
}

// dump adds the audit.
func (r *recorder) dump(ctx context.Context, s *site) error {
	rows, err := s.pool.Query(ctx, dumpSQL, s.workers())
	if err != nil {
		return fmt.Errorf("read audit: %w", err)
	}
	e := checker.Event{Kind: checker.Write}
	var before, after []byte
	_, err = pgx.ForEachRow(rows, []any{&e.At, &e.Begun, &e.Commit, &e.Serial, &e.Xid, &e.Server, &e.Executor, &e.Table, &e.Key, &before, &after}, func() error {
		e.Old, e.New = nil, nil
		for _, half := range []struct {
			text []byte
			row  **checker.Row
		}{{before, &e.Old}, {after, &e.New}} {
			if half.text == nil {
				continue
			}
			*half.row = &checker.Row{}
			if err := json.Unmarshal(half.text, *half.row); err != nil {
				return err
			}
		}
		r.note(e)
		return nil
	})
	if err != nil {
		return fmt.Errorf("read audit: %w", err)
	}
	return nil
}

func (r *recorder) close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.out.Flush(); r.err == nil {
		r.err = err
	}
	if err := r.file.Close(); r.err == nil {
		r.err = err
	}
	return r.err
}

// line is what matters of one line of a worker's log.
type line struct {
	Operation   string `json:"operation"`
	Reason      string `json:"reason"`
	ExecutorID  string `json:"executor_id"`
	WorkflowID  string `json:"workflow_id"`
	HTTPAddress string `json:"http_address"`
}

// follow notes the lines of one worker's log and tells each to heard.
func (r *recorder) follow(process string, from io.Reader, heard func(line)) {
	const longest = 1 << 20
	lines := bufio.NewScanner(from)
	lines.Buffer(nil, longest)
	for lines.Scan() {
		var line line
		if json.Unmarshal(lines.Bytes(), &line) != nil {
			continue
		}
		r.note(checker.Event{
			Kind: checker.Log, Process: process, Operation: line.Operation, Reason: line.Reason,
			Executor: line.ExecutorID, Workflow: line.WorkflowID,
		})
		heard(line)
	}
}
