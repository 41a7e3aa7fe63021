package console

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/timing"
)

// listed is how many workflows of one service a page has.
const listed = 25

// listing is the page that lists workflows.
type listing struct {
	Query    url.Values
	Services []string
	States   []journal.State
	// Wrong says what is wrong with the filter.
	Wrong string
	Parts []part
}

// part is one page of one service.
type part struct {
	// Next is the address of the following page; Unread says why there is none at all.
	Service, Next, Unread string
	Workflows             []journal.Entry
}

func (c *Console) workflows(r *http.Request) page {
	query := r.URL.Query()
	l := &listing{Query: query, States: append(journal.States(), journal.Retrying)}
	p := page{Template: "workflows", Title: "Workflows", Body: l}
	for _, s := range c.sources {
		l.Services = append(l.Services, s.service)
	}
	filter := journal.Filter{State: journal.State(query.Get("state")), Queue: query.Get("queue"), Name: query.Get("name"), ID: query.Get("id"), Like: query.Get("like")}
	for name, age := range map[string]*time.Duration{"older": &filter.Older, "newer": &filter.Newer} {
		var err error
		if *age, err = time.ParseDuration(cmp.Or(query.Get(name), "0")); err != nil || *age < 0 {
			l.Wrong, p.status = "Write an age as 90s, 15m or 48h.", http.StatusBadRequest
			return p
		}
	}
	sources := c.named(query.Get("service"))
	l.Parts = make([]part, len(sources))
	faults := make([]error, len(sources))
	var group sync.WaitGroup
	for i, s := range sources {
		group.Go(func() { l.Parts[i], faults[i] = s.list(r.Context(), filter, query) })
	}
	group.Wait()
	for _, err := range faults {
		if errors.Is(err, journal.ErrFilter) {
			l.Wrong, l.Parts, p.status = sentence(err.Error()), nil, http.StatusBadRequest
		}
	}
	return p
}

func (s *source) list(ctx context.Context, filter journal.Filter, query url.Values) (part, error) {
	ctx, cancel := context.WithTimeout(ctx, timing.Production().Statement)
	defer cancel()
	var found journal.Page
	err := journal.Look(ctx, s.questions, func(tx pgx.Tx) (err error) {
		found, err = journal.List(ctx, tx, filter, journal.Key(query.Get("after")), listed)
		return err
	})
	if err != nil {
		return part{Service: s.service, Unread: unread(s.service, err).Title}, err
	}
	p := part{Service: s.service, Workflows: found.Workflows}
	if found.Next != "" {
		next := maps.Clone(query)
		next.Set("service", s.service)
		next.Set("after", string(found.Next))
		p.Next = "/workflows?" + next.Encode()
	}
	return p, nil
}
