//go:build integration

package coordination_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
)

// openingConnector connects as a wrapper does that lacks driver.DriverContext.
type openingConnector struct {
	wrapped driver.Driver
	url     string
}

func (c openingConnector) Connect(context.Context) (driver.Conn, error) { return c.wrapped.Open(c.url) }
func (c openingConnector) Driver() driver.Driver                        { return c.wrapped }

func TestDriver_AWrapperOpensFencedConnections(t *testing.T) { //nolint:paralleltest // it has early pools
	d := adoptedWithNotes(t)
	first, err := sql.Open(coordination.DriverName, d.WorkerURL)
	require.NoError(t, err)
	wrapped := first.Driver()
	require.NoError(t, first.Close())
	a := openPlain(t, sdkConfig(d))
	connector, err := wrapped.(driver.DriverContext).OpenConnector(d.WorkerURL)
	require.NoError(t, err)
	handles := []*sql.DB{sql.OpenDB(connector), sql.OpenDB(openingConnector{wrapped, d.WorkerURL})}
	for _, db := range handles {
		t.Cleanup(func() { _ = db.Close() })
		db.SetMaxIdleConns(0)
		_, err = db.ExecContext(t.Context(), aNote)
		require.NoError(t, err)
	}

	require.NoError(t, dbos.Shutdown(a.sdk, time.Minute))

	for _, db := range handles {
		_, err = db.ExecContext(t.Context(), aNote)
		require.ErrorContains(t, err, "KF002")
	}
}

func TestDriver_OnlyThatForGORMReadsTimestampsInTheZoneOfTheURL(t *testing.T) { //nolint:paralleltest // it has early pools
	d := adoptedWithNotes(t)
	for name, hour := range map[string]int{coordination.DriverName: 12, coordination.GORMDriverName: 3} {
		db, err := sql.Open(name, d.WorkerURL+"&TimeZone=Asia/Tokyo")
		require.NoError(t, err)
		var noon time.Time
		require.NoError(t, db.QueryRowContext(t.Context(), `select timestamp '2026-01-01 12:00'`).Scan(&noon))
		require.Equal(t, hour, noon.UTC().Hour(), name)
		require.NoError(t, db.Close())
	}
	_, err := sql.Open(coordination.GORMDriverName, d.WorkerURL+"&TimeZone=Nowhere")
	require.ErrorIs(t, err, coordination.ErrConfiguration)
}
