package undocumented

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
)

// Row is a row of one of the SDK's tables, by column.
type Row map[string]any

// Answer returns what the SELECT or RETURNING clause of sql would read from the row. A nil Row is no
// row, and a column that the Row lacks is NULL.
//
// It relies on those clauses being plain lists of columns.
func (r Row) Answer(sql string) dbos.Row {
	if r == nil {
		return failedRow{dbos.ErrNoRows}
	}
	_, list, returns := strings.Cut(sql, "RETURNING ")
	if !returns {
		list, _, _ = strings.Cut(strings.TrimPrefix(strings.TrimSpace(sql), "SELECT"), "FROM ")
	}
	return answer{r, splitList(list)}
}

type answer struct {
	row     Row
	columns []string
}

// Scan implements dbos.Row. JSON converts between the Go types of the values and of their destinations.
func (a answer) Scan(destinations ...any) error {
	if len(destinations) != len(a.columns) {
		return fmt.Errorf("%w: a statement has %d columns and %d destinations", ErrUnknownSDK, len(a.columns), len(destinations))
	}
	for i, column := range a.columns {
		text, err := json.Marshal(a.row[column])
		if err == nil {
			err = json.Unmarshal(text, destinations[i])
		}
		if err != nil {
			return fmt.Errorf("%w: column %s has another type", ErrUnknownSDK, column)
		}
	}
	return nil
}

type failedRow struct{ err error }

// Scan implements dbos.Row.
func (f failedRow) Scan(...any) error { return f.err }

// splitList splits at the commas that are not inside parentheses, and stops at the parenthesis that
// closes the list.
func splitList(list string) (items []string) {
	depth, start := 0, 0
	for i, c := range list + ")" {
		switch {
		case c == '(':
			depth++
		case c == ')' && depth > 0:
			depth--
		case depth == 0 && (c == ',' || c == ')'):
			items, start = append(items, strings.TrimSpace(list[start:i])), i+1
			if c == ')' {
				return items
			}
		}
	}
	return items
}

// inserted returns the columns that an INSERT into the table takes straight from its arguments, or nil
// for any other statement.
func inserted(table, sql string, args []any) Row {
	head, columns, _ := strings.Cut(sql, "(")
	_, values, _ := strings.Cut(columns, "VALUES")
	_, values, _ = strings.Cut(values, "(")
	if head = strings.TrimSpace(head); !strings.HasPrefix(head, "INSERT INTO ") || !strings.HasSuffix(head, "."+table) {
		return nil
	}
	row, names := Row{}, splitList(columns)
	for i, value := range splitList(values) {
		value, _, _ = strings.Cut(value, "::")
		if n, err := strconv.Atoi(strings.TrimPrefix(value, "$")); err == nil && value[0] == '$' && i < len(names) && n <= len(args) {
			row[names[i]] = args[n-1]
		}
	}
	return row
}

// errNoDatabase is the error of a statement that a stand-in for the database does not answer.
var errNoDatabase = errors.New("this statement is not part of a replay")

// standIn is a dbos.Pool, and each of its transactions. It passes every statement to a function, which
// returns nil if it has no answer.
type standIn func(ctx context.Context, sql string, args []any) dbos.Row

func (s standIn) QueryRow(ctx context.Context, sql string, args ...any) dbos.Row {
	if row := s(ctx, sql, args); row != nil {
		return row
	}
	return failedRow{errNoDatabase}
}

func (s standIn) Exec(ctx context.Context, sql string, args ...any) (dbos.Result, error) {
	if s(ctx, sql, args) == nil {
		return nil, errNoDatabase
	}
	return oneRow{}, nil
}

func (s standIn) Query(ctx context.Context, sql string, args ...any) (dbos.Rows, error) {
	s(ctx, sql, args)
	return nil, errNoDatabase
}

func (s standIn) BeginTx(context.Context, dbos.TxOptions) (dbos.Tx, error) { return s, nil }
func (standIn) Commit(context.Context) error                               { return nil }
func (standIn) Rollback(context.Context) error                             { return nil }
func (standIn) Ping(context.Context) error                                 { return nil }
func (standIn) Close()                                                     {}

type oneRow struct{}

func (oneRow) RowsAffected() (int64, error) { return 1, nil }
