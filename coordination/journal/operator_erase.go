package journal

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
)

const eraseQueries queryFile = "sql/operator_erase_queries.sql"

// ErrInputFormat means that a workflow's input is not stored as package workflow stores it, for
// example because a client of the SDK has submitted it with another serializer.
var ErrInputFormat = errors.New("the input is not JSON in base64")

// Input decodes the input of a workflow into out. found is false if the journal has no such
// workflow. The error matches ErrInputFormat if the input has another format.
func (o Operator) Input(ctx context.Context, workflowID string, out any) (found bool, err error) {
	var input string
	err = o.db.QueryRow(ctx, eraseQueries.Get("input"), workflowID).Scan(&input)
	if errors.Is(err, pgx.ErrNoRows) {
		return false, nil
	}
	if err == nil {
		err = decodeInput(input, out)
	}
	if err != nil {
		return false, fmt.Errorf("read workflow input: %w", err)
	}
	return true, nil
}

func decodeInput(stored string, out any) error {
	text, err := base64.StdEncoding.DecodeString(stored) // it skips the line breaks that PostgreSQL writes
	if err != nil || !json.Valid(text) {
		return ErrInputFormat
	}
	return json.Unmarshal(text, out)
}

// Erase deletes workflows in any state, with their inputs, checkpoints, results and forks. Use it
// for data that must be gone before the retention period ends. The IDs can be used again afterwards.
//
// It also deletes the descendants of the forks, but not the children of the given workflows. It
// cannot find a fork of a fork that retention has deleted, because nothing records where that came from.
//
// It deletes no child that an unfinished workflow has started, unless it deletes that workflow too. If
// such a child is among the given workflows, Erase deletes nothing, and the error names both and
// matches ErrRequest. Any other such child is kept.
//
// The workflows are not settled, and nothing is notified. A worker that is running one of them
// stops at its next checkpoint. Call Erase in the transaction that deletes their business state.
func (o Operator) Erase(ctx context.Context, workflowIDs []string) error {
	var needed, waiter string
	if err := o.db.QueryRow(ctx, eraseQueries.Get("erase_workflows"), workflowIDs).Scan(&needed, &waiter); err != nil {
		return fmt.Errorf("erase workflows: %w", err)
	}
	if needed != "" {
		return fmt.Errorf("erase workflows: %w: %q is a child of %q, which has not ended: cancel that, or erase it too", ErrRequest, needed, waiter)
	}
	return nil
}

// RewriteCommands edits the log of changes, so that a name can be purged from it. Each Change whose
// command contains the given text gets the command that rewrite returns. The login, time and reason
// of the change are kept.
func (o Operator) RewriteCommands(ctx context.Context, containing string, rewrite func(command string) (string, error)) error {
	type loggedChange struct {
		ChangeID string
		Command  string
	}
	all, err := rows[loggedChange](ctx, o.db, eraseQueries.Get("commands"), containing)
	if err != nil {
		return fmt.Errorf("list commands: %w", err)
	}
	for _, one := range all {
		command, err := rewrite(one.Command)
		if err != nil {
			return err
		}
		if command == one.Command {
			continue
		}
		if err := o.db.QueryRow(ctx, eraseQueries.Get("rewrite_command"), one.ChangeID, command).Scan(); !errors.Is(err, pgx.ErrNoRows) {
			return fmt.Errorf("rewrite command: %w", err)
		}
	}
	return nil
}
