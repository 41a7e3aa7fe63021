package early

import (
	"context"
	"database/sql/driver"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/kesita/platform/coordination/internal/admission"
	"github.com/kesita/platform/internal/variables"
)

// Driver is a driver for database/sql whose handles are early pools.
type Driver struct {
	// LocalTimestamps reads a timestamp without a zone as a time in the zone of the connection string, if it has one.
	LocalTimestamps bool

	// mu guards byURL, which has the connectors of Open.
	mu    sync.Mutex
	byURL map[string]driver.Connector
}

// OpenConnector implements driver.DriverContext.
func (d *Driver) OpenConnector(url string) (driver.Connector, error) {
	config, err := Parse(url)
	if err != nil {
		return nil, err
	}
	p := newPool(config)
	options := []stdlib.OptionOpenDB{
		stdlib.OptionBeforeConnect(func(ctx context.Context, connection *pgx.ConnConfig) error {
			*connection = *connection.Copy() // the connector's copy shares its parameters
			return p.beforeConnect(ctx, connection)
		}),
		stdlib.OptionResetSession(func(_ context.Context, conn *pgx.Conn) error {
			if p.outdated(conn) || admission.IsHeld(conn.PgConn()) {
				return driver.ErrBadConn
			}
			return nil
		}),
	}
	for name, value := range config.ConnConfig.RuntimeParams {
		if d.LocalTimestamps && strings.EqualFold(name, "timezone") {
			zone, err := time.LoadLocation(value)
			if err != nil {
				return nil, fmt.Errorf("%w: TimeZone of the database url: %w", variables.ErrConfiguration, err)
			}
			options = append(options, readTimestampsIn(zone))
		}
	}
	if url == "" { // a wrapper opens such a handle only to get its driver, so nothing should connect
		p.list()
	} else {
		p.register(context.Background())
	}
	return connector{stdlib.GetConnector(*p.hooked().ConnConfig, options...), d, p}, nil
}

func readTimestampsIn(zone *time.Location) stdlib.OptionOpenDB {
	local := &pgtype.Type{Name: "timestamp", OID: pgtype.TimestampOID, Codec: &pgtype.TimestampCodec{ScanLocation: zone}}
	return stdlib.OptionAfterConnect(func(_ context.Context, conn *pgx.Conn) error {
		conn.TypeMap().RegisterType(local)
		return nil
	})
}

// Open implements driver.Driver, for wrappers that do not use OpenConnector. The connections to one URL share a pool,
// because a new pool would not be fenced by a lease that has ended.
func (d *Driver) Open(url string) (driver.Conn, error) {
	shared, err := d.sharedConnector(url)
	if err != nil {
		return nil, err
	}
	return shared.Connect(context.Background())
}

func (d *Driver) sharedConnector(url string) (_ driver.Connector, err error) {
	const most = 1000 // a wrapper may put a new token into each URL
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.byURL[url] == nil {
		if d.byURL == nil || len(d.byURL) >= most {
			d.byURL = map[string]driver.Connector{}
		}
		d.byURL[url], err = d.OpenConnector(url)
	}
	return d.byURL[url], err
}

// connector is the connector of one handle.
type connector struct {
	driver.Connector
	driver *Driver
	pool   *Pool
}

// Driver implements driver.Connector. A wrapper opens its own handle with the result, so pgx's would leave that unfenced.
func (c connector) Driver() driver.Driver { return c.driver }

// Close is called when the handle is closed.
func (c connector) Close() error {
	c.pool.unlist()
	return nil
}
