package operator

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/internal/variables"
)

// ownerPlaces returns the databases of a command that needs the owner's login. Where none is set, an adopted database in DATABASE_URL
// counts, because it has only one login. Other databases do not: there that variable is for looking.
func (s *Session) ownerPlaces(ctx context.Context, flag string) ([]Place, error) {
	sources, unset := s.sources(flag, operatorVariable)
	if unset == nil {
		return s.placesOfSources(sources)
	}
	if sources, _ = s.sources("", databaseVariable); len(sources) == 0 {
		return nil, unset
	}
	places, err := s.placesOfSources(sources)
	if err != nil {
		return nil, err
	}
	for _, p := range places {
		adopted, err := isAdopted(ctx, p.URL)
		if err != nil {
			return nil, fmt.Errorf("%w (%s would do for an adopted database, but: %s)", unset, databaseVariable, pgerr.Text(p.fault(err)))
		}
		if !adopted {
			return nil, unset
		}
	}
	return places, nil
}

func isAdopted(ctx context.Context, url string) (bool, error) {
	pool, err := connect(ctx, url)
	if err != nil {
		return false, err
	}
	defer pool.Close()
	adoption, err := lease.ReadAdoption(ctx, pool)
	return adoption != nil, err
}

// confirmTransport keeps KESITA_TRUST_NETWORK from applying to a database with separate logins.
func confirmTransport(ctx context.Context, pool *pgxpool.Pool) error {
	unverified := lease.CheckTransport(pool.Config().ConnConfig)
	if unverified == nil {
		return nil
	}
	if adoption, err := lease.ReadAdoption(ctx, pool); err != nil || adoption != nil {
		return err
	}
	return fmt.Errorf("%w: %s applies only to adopted databases", unverified, variables.TrustNetwork)
}
