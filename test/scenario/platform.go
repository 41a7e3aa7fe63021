package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
)

// platform runs PostgreSQL, the provider and two workers of each service, and does to a worker what may happen to it.
// Processes and containers implement it; the scenario does not know which.
type platform interface {
	// start returns when everything is running; the workers need not be ready yet.
	start(ctx context.Context, folder string, documents []document) (place, error)
	// workers reads the present state of every worker, by name.
	workers(ctx context.Context) ([]worker, error)
	// kill ends a worker, which stays away until it is brought back.
	kill(ctx context.Context, name string) error
	// freeze suspends a worker: it keeps all that it holds, and does nothing.
	freeze(ctx context.Context, name string) error
	// bringBack starts a killed worker, and lets a frozen one go on.
	bringBack(ctx context.Context, name string) error
}

// place is where this machine finds the platform.
type place struct {
	// databases are URLs, by service and login: api, reader, worker, owner.
	databases map[string]map[string]string
	// provider is the provider's URL, documents the one at which the workers find the documents.
	provider, documents string
	// console is the URL of the console; empty without one.
	console string
	// files is whether the workers may also read the folder of the documents.
	files bool
}

// worker is the present state of one worker.
type worker struct {
	service, name string
	ready         bool
	// ended counts its process lives that ended without being killed.
	ended int
	log   []logLine
	// What a person types in a shell to kill it, to freeze it past its lease, to ask whether it is ready, and to follow its log.
	killCommand, freezeCommand, askCommand, followCommand string
}

// logLine is one line of a worker's log.
type logLine struct {
	Operation   string `json:"operation"`
	Reason      string `json:"reason"`
	ExecutorID  string `json:"executor_id"`
	HTTPAddress string `json:"http_address"`
}

// readLog passes over lines that are no JSON: what a person is told stands in the log too.
func readLog(text []byte) []logLine {
	var lines []logLine
	scanner := bufio.NewScanner(bytes.NewReader(text))
	scanner.Buffer(nil, len(text)+1)
	for scanner.Scan() {
		var line logLine
		if json.Unmarshal(scanner.Bytes(), &line) == nil {
			lines = append(lines, line)
		}
	}
	return lines
}

// executors are the process lives of a worker, the oldest first.
func (w worker) executors() []string {
	var ids []string
	for _, line := range w.log {
		if line.Operation == "executor_startup" && line.Reason == "started" {
			ids = append(ids, line.ExecutorID)
		}
	}
	return ids
}

// executor is the present process life.
func (w worker) executor() string {
	ids := w.executors()
	if len(ids) == 0 {
		return ""
	}
	return ids[len(ids)-1]
}
