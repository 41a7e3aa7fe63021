package lease

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/loop"
	"github.com/kesita/platform/coordination/timing"
)

// PeersConfig configures Peers.
type PeersConfig struct {
	// Look polls the peers by calling hear_peers() on the session. It may read other things in
	// the same statement, to save a round trip.
	Look func(ctx context.Context, session *pgx.Conn) ([]Peer, error)
	// Ended is called when a peer's lease has expired, or was released or revoked.
	Ended func()
	// Vanished is called when a peer with a valid lease has had no session for timing.Vanished.
	Vanished func(ctx context.Context, peer uuid.UUID)
	// Silent is called when a peer has begun no statement for as long as it allows. It may be nil.
	// Silent and Vanished run beside the polls, and beside each other.
	Silent func(ctx context.Context, peer uuid.UUID)
	// Predecessors returns the peers that may have lost their sessions before this worker started.
	// They are watched as if the first session had seen them connected. It may be nil.
	Predecessors func(ctx context.Context, session *pgx.Conn) ([]uuid.UUID, error)
	// MayVanish allows peers to take this worker over early.
	MayVanish bool
	// Silence allows them to do so also when it has begun no statement for this long. It has no effect
	// if it is 0, or without MayVanish.
	Silence time.Duration
}

// Peers polls the leases and sessions of the other workers, to notice a lost peer sooner than the
// next scan would. A failed poll therefore only delays a takeover. Failures are logged once they
// have lasted for Timing.Blind.
//
// Peers has a dedicated session, and compares only polls made on that same session. This proves
// that the server has neither restarted nor failed over in between. The exception is a worker's
// first session, for which the server's start time gives the same proof; see
// PeersConfig.Predecessors.
//
// The polls are also what the peers hear of this worker. Nothing may therefore hold them up: whatever
// needs a pool or a commit runs beside them. The exception is recordSilence, which rarely writes.
type Peers struct {
	*loop.Loop
	lease  *Lease
	config PeersConfig
	// beside counts the goroutines that run beside the polls. recording is held by the one that calls
	// allowEarlyTakeover, and guards recordedPhase.
	beside    sync.WaitGroup
	recording sync.Mutex
	// recordedPhase is the last even phase that the database has recorded.
	recordedPhase int64
	// takingOver holds the peers for which PeersConfig.Silent is running.
	takingOver sync.Map
	// askedPredecessors is true once a session has asked for the predecessors. Later sessions do
	// not ask, because this worker has lost a session itself, and the peers may be absent for the
	// same reason.
	askedPredecessors bool
	// disconnected is true from the loss of the session until a new one has polled.
	disconnected atomic.Bool
	// answered is when the last poll that got an answer was sent.
	answered atomic.Pointer[time.Time]
	// report is called with the result of each poll.
	report func(context.Context, error)
}

// NewPeers returns a Peers. Call Start to run it.
func (l *Lease) NewPeers(config PeersConfig) *Peers {
	if !config.MayVanish {
		config.Silence = 0
	}
	p := &Peers{lease: l, config: config, report: loop.Failing(l.config.Log, "peer poll", l.config.Timing.Blind())}
	p.answered.Store(new(time.Now()))
	var once sync.Once
	// Reconnect quickly, because this session is also what shows the peers that this worker is
	// alive.
	p.Loop = loop.New(loop.Every(timing.Look/2), func(ctx context.Context) {
		once.Do(func() { p.beside.Go(func() { p.expectTakeover(ctx) }) })
		if err := p.watch(ctx); err != nil && ctx.Err() == nil {
			p.sessionLost(context.WithoutCancel(ctx), err)
			p.report(ctx, err)
		}
	})
	return p
}

// sessionLost records the loss of the session. Unless a new one is opened soon, it cancels the
// worker's repeatable calls before a peer can take over and send them again. After a mere timeout the
// server is likely to have the worker's other sessions still, so expectTakeover decides.
func (p *Peers) sessionLost(ctx context.Context, err error) {
	p.disconnected.Store(true)
	if p.config.Silence > 0 && errors.Is(err, context.DeadlineExceeded) {
		return
	}
	time.AfterFunc(timing.Vanished-timing.Look, func() {
		if p.disconnected.Load() && p.config.MayVanish {
			p.lease.cancelRepeatableCalls(ctx)
		}
	})
}

// expectTakeover cancels the worker's repeatable calls whenever its polls have gone unanswered for so
// long that a peer is about to find it silent. It returns when ctx ends.
func (p *Peers) expectTakeover(ctx context.Context) {
	for p.config.Silence > 0 {
		left := p.config.Silence - timing.Look - p.unanswered()
		if left <= 0 {
			p.lease.cancelRepeatableCalls(ctx)
			left = timing.Look / 2
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(left):
		}
	}
}

// unanswered returns the time since the last answered poll was sent. It includes the time for which the
// machine was suspended, during which only the wall clock runs.
func (p *Peers) unanswered() time.Duration {
	sent := *p.answered.Load()
	return max(time.Since(sent), time.Since(sent.Round(0)))
}

// Stop implements loop.Service. A worker that was disconnected or paused may be stopping because it
// was wrongly taken over early. It therefore polls once more, which records that it was alive, so that
// its workflows get their attempts back.
func (p *Peers) Stop() {
	p.Loop.Stop()
	p.beside.Wait()
	if !p.disconnected.Load() && p.unanswered() < timing.ShortestSilence {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), p.lease.config.Timing.LeaseCheck)
	defer cancel()
	if conn, err := p.lease.connect(ctx); err == nil {
		_, _ = p.poll(ctx, conn) // if this fails, the attempts stay lost, as after a kill
		_ = conn.Close(ctx)
	}
}

// watch polls the peers until its session fails. It polls every timing.Look, and also when a lease
// is due to expire or is released.
func (p *Peers) watch(ctx context.Context) error {
	conn, err := p.lease.connect(ctx)
	if err != nil {
		return err
	}
	opening, cancel := context.WithTimeout(ctx, p.lease.config.Timing.Statement)
	defer cancel()
	defer func() { _ = conn.Close(opening) }() // does not wait: there is nothing to flush
	if _, err := conn.Exec(opening, queries.Get("listen")); err != nil {
		return err
	}
	seen, err := p.firstSightings(opening, conn)
	if err != nil {
		return err
	}
	quiet, recorded := newSilences(seen), p.config.Silence == 0
	for {
		peers, err := p.poll(ctx, conn)
		if err != nil {
			return err
		}
		p.report(ctx, nil)
		ended, vanished := seen.add(peers, time.Now())
		if ended {
			p.config.Ended()
		}
		if vanished != uuid.Nil {
			p.beside.Go(func() { p.config.Vanished(ctx, vanished) })
		}
		for _, silent := range quiet.add(peers, time.Now()) {
			p.reportSilent(ctx, silent)
		}
		recorded = recorded || p.recordSilence(ctx, conn) == nil
		if p.recording.TryLock() {
			p.beside.Go(func() {
				defer p.recording.Unlock()
				p.allowEarlyTakeover(ctx)
			})
		}
		awaitChange(ctx, conn, peers)
	}
}

// reportSilent calls PeersConfig.Silent, unless the last call for that peer has not returned.
func (p *Peers) reportSilent(ctx context.Context, peer uuid.UUID) {
	if p.config.Silent == nil {
		return
	}
	if _, running := p.takingOver.LoadOrStore(peer, true); !running {
		p.beside.Go(func() {
			defer p.takingOver.Delete(peer)
			p.config.Silent(ctx, peer)
		})
	}
}

// firstSightings returns the state from which a new session starts.
func (p *Peers) firstSightings(ctx context.Context, conn *pgx.Conn) (sightings, error) {
	seen := sightings{}
	if p.askedPredecessors || p.config.Predecessors == nil {
		return seen, nil
	}
	p.askedPredecessors = true
	predecessors, err := p.config.Predecessors(ctx, conn)
	for _, id := range predecessors {
		seen[id] = sighting{watched: true}
	}
	return seen, err
}

// Peer is one row of hear_peers().
type Peer struct {
	ID        uuid.UUID
	Left      time.Duration
	Connected bool
	// Quiet is the time since the peer last began a statement, or nil if the server does not say.
	Quiet *time.Duration
	// Silence is the quiet time after which the peer may be taken over, or nil if it may not be now.
	Silence *time.Duration
}

// poll gives up after half of the time for which the worker may be silent, which leaves the other half
// for a new session. A firewall that has forgotten the old connections then causes no takeover.
func (p *Peers) poll(ctx context.Context, conn *pgx.Conn) ([]Peer, error) {
	limit, sent := p.lease.config.Timing.Statement, time.Now()
	if p.config.Silence > 0 {
		limit = min(limit, p.config.Silence/2)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	peers, err := p.config.Look(ctx, conn)
	if err == nil {
		p.answered.Store(&sent)
		p.disconnected.Store(false)
	}
	return peers, err
}

// recordSilence tells the peers how long this worker may be silent, and with which login it polls. A
// new session can have another login than the last one, if the application rotates its credentials.
func (p *Peers) recordSilence(ctx context.Context, conn *pgx.Conn) error {
	ctx, cancel := context.WithTimeout(ctx, min(p.lease.config.Timing.Statement, p.config.Silence/2))
	defer cancel()
	_, err := conn.Exec(ctx, queries.Get("note_silence"), p.lease.config.Owner.ExecutorID, p.config.Silence.Milliseconds())
	return err
}

// allowEarlyTakeover records an even phase once no call of BeginCall is open.
// What fails is tried again after the next poll.
func (p *Peers) allowEarlyTakeover(ctx context.Context) {
	if !p.config.MayVanish {
		return
	}
	if phase := p.lease.idlePhase(); phase > p.recordedPhase {
		if _, err := p.lease.recordPhase(ctx, phase); err == nil {
			p.recordedPhase = phase
		}
	}
}

// awaitChange waits until the next poll is due or a lease is released. Any login can send
// notifications, so a burst of them causes only one poll.
func awaitChange(ctx context.Context, conn *pgx.Conn, peers []Peer) {
	wait := timing.Look
	for _, one := range peers {
		wait = min(wait, one.Left)
	}
	due, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	_, err := conn.WaitForNotification(due)
	burst, stop := context.WithTimeout(due, timing.Look/10)
	defer stop()
	for err == nil {
		_, err = conn.WaitForNotification(burst) // a broken session fails the next poll
	}
}
