package operator

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/timing"
)

// OwnerFlags is the flag of a command that changes the platform's own tables: only their owner may.
type OwnerFlags struct {
	OperatorURL string `placeholder:"URL" help:"The database as its owner. Default: the service's own variable, such as SHOP_OPERATOR_DATABASE_URL, else OPERATOR_DATABASE_URL; for an adopted database, DATABASE_URL."`
	ReasonFlag
}

// seek asks the databases as their owner, one after the other, until one knows what is to be changed.
func (o OwnerFlags) seek(ctx context.Context, s *Session, ask func(pool *pgxpool.Pool) (known bool, err error)) (known bool, err error) {
	places, err := s.ownerPlaces(ctx, o.OperatorURL)
	if err != nil {
		return false, err
	}
	return seek(ctx, places, ConnectOwner, ask)
}

// ConnectOwner connects as the owner of the database.
func ConnectOwner(ctx context.Context, url string) (*pgxpool.Pool, error) {
	parameters := map[string]string{"lock_timeout": fmt.Sprint(timing.Production().RowLock.Milliseconds())}
	maps.Copy(parameters, sessionOf(ctx).change)
	pool, err := connectWith(ctx, url, parameters)
	if err != nil {
		return nil, err
	}
	if err = journal.CheckCatalog(ctx, pool); err == nil { // at an unsupported one nothing is touched
		err = journal.CheckOwner(ctx, pool)
	}
	if errors.Is(err, journal.ErrNotOwner) {
		err = fault{fmt.Errorf("%w: set %s to the owner's", err, operatorVariable), coordination.ExitPermission}
	}
	if err != nil {
		pool.Close()
		return nil, err
	}
	return pool, nil
}

// OwnerPlaces returns a service's databases with the owner's login: the flag's, else those of the service's own
// OPERATOR_DATABASE_URL, such as SHOP_OPERATOR_DATABASE_URL, else those of OPERATOR_DATABASE_URL.
func (o OwnerFlags) OwnerPlaces(s *Session, service string) ([]Place, error) {
	return chosenPlaces(s.resolve(o.OperatorURL, service, operatorVariable), service, operatorVariable)
}
