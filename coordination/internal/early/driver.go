package early

import (
	"context"
	"database/sql/driver"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
)

// Driver is a driver for database/sql whose handles are early pools.
type Driver struct{}

// OpenConnector implements driver.DriverContext.
func (Driver) OpenConnector(url string) (driver.Connector, error) {
	config, err := Parse(url)
	if err != nil {
		return nil, err
	}
	p := newPool(config)
	p.register(context.Background())
	return stdlib.GetConnector(*p.hooked().ConnConfig,
		stdlib.OptionBeforeConnect(func(ctx context.Context, connection *pgx.ConnConfig) error {
			*connection = *connection.Copy() // the connector's copy shares its parameters
			return p.beforeConnect(ctx, connection)
		}),
		stdlib.OptionResetSession(func(_ context.Context, conn *pgx.Conn) error {
			if p.outdated(conn) {
				return driver.ErrBadConn
			}
			return nil
		}),
	), nil
}

// Open implements driver.Driver. database/sql uses OpenConnector instead.
func (d Driver) Open(url string) (driver.Conn, error) {
	connector, err := d.OpenConnector(url)
	if err != nil {
		return nil, err
	}
	return connector.Connect(context.Background())
}
