package runfence

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestEffectOf_TakesOnlyAnEvidentReadForOne(t *testing.T) {
	for want, statements := range map[effect][]string{
		reads: {
			"", "-- ping", "select 1;", "BEGIN ISOLATION LEVEL SERIALIZABLE", "rollback", "show timezone",
			"-- name: GetOrder :one\nSELECT id, updated_at FROM orders WHERE id = ANY($1) AND state IN ('a', 'b')",
			`with recent as (select count(*) from "orders") select * from recent`,
		},
		commits: {"commit", " END;"},
		writes: {
			"insert into orders values (1)", "call pay(1)", "do $$ begin end $$", "truncate orders", "the_name_of_a_prepared_statement",
			"select pay(1)", `select "pay" (1)`, "select shop.pay\n(1)", "select nextval('n')", "select 1 into copy",
			"with gone as (delete from orders returning id) select * from gone",
			"select 1; truncate orders", "commit; truncate orders", "/* select */ truncate orders", "select 'a -- b', pay(1)",
		},
	} {
		for _, sql := range statements {
			assert.Equal(t, want, effectOf(sql), sql)
		}
	}
}

func TestEvidentWrite_MatchesNoRead(t *testing.T) {
	for want, statements := range map[bool][]string{
		false: {"select md5('a')", "/* traced */ select 1", "select 1; select 2", "select 'update', 'insert' from t for update", "select a,\ncopy from t"},
		true: {
			"INSERT INTO t VALUES (1)", "update only t as u\nset(a, b) = (1, 2)", "with gone as (delete from t returning id) table gone",
			"-- name: Empty\ntruncate t", "select 1; /* then */ call pay(1)", "copy",
		},
	} {
		for _, sql := range statements {
			assert.Equal(t, want, evidentWrite.MatchString(sql), sql)
		}
	}
}
