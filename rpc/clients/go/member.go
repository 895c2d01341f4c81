package roster

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net/url"
	"os"
	"runtime/pprof"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// errAbandoned is the outcome of a long poll that wakeup has ended.
var errAbandoned = &Error{Status: 503}

type object = map[string]any

type shardOffset struct {
	OwnerEpoch int64 `json:"owner_epoch"`
	OffsetAndMetadata
}

type response struct {
	Version      int64
	ValidMs      *int64 `json:"valid_ms"`
	MaxTextBytes *int   `json:"max_text_bytes"`
	StallMs      *int64 `json:"stall_ms"`
	Shards       map[string]shardOffset
	Release      map[string]int64
	Refused      map[string]string
	Prepare      map[string]IncomingShard
	Drained      bool
	Cluster      string
	HasOffsets   bool `json:"has_offsets"`
}

func (r *response) isValid() bool { return r.ValidMs != nil }

// member implements the client rules in docs/reference/workers.md. It unlocks only to wait.
type member struct {
	*Worker
	sync.Mutex
	changed           sync.Cond
	ctx               context.Context // It ends for leaving.
	leave             context.CancelFunc
	isDraining        bool
	warmups           map[string]*warmup
	hasJoined         bool
	hasLeader         bool
	hasBacklog        bool          // Some offsets did not fit into the last heartbeat.
	stopGrace         time.Duration // how long work may take to stop without a warning
	overdue           atomic.Int32  // how many shards are past that
	profiledAt        time.Time
	log               *slog.Logger
	process           string
	path              string
	watchdog          watchdog
	lastResponse      response
	sentSeq, ackedSeq int
	stopAt, leaseEnd  time.Duration
	timers            []*time.Timer
	shards            map[string]*Shard
	running           map[string]context.CancelFunc
	urgent            chan *Error
}

// runSession returns when the membership and all its work have ended.
func (m *member) runSession(ctx context.Context) error {
	var id [16]byte
	if _, err := rand.Read(id[:]); err != nil {
		return err
	}
	m.path = fmt.Sprintf("/v1/groups/%s/members/%x-%x-%x-%x-%x", url.PathEscape(m.Group),
		id[:4], id[4:6], id[6:8], id[8:10], id[10:])
	leavePath := fmt.Sprint(m.path, "?back_ms=", m.Back.Milliseconds())
	if err := m.watchdog.start(leavePath, &m.Client.credentials); err != nil {
		return fmt.Errorf("the watchdog did not start: %w", err)
	}
	if m.Drain > 0 {
		m.ctx, m.leave = context.WithCancel(context.WithoutCancel(ctx))
	} else {
		m.ctx, m.leave = context.WithCancel(ctx)
	}
	m.changed.L, m.urgent, m.warmups = m, make(chan *Error, 1), map[string]*warmup{}
	m.shards, m.running = map[string]*Shard{}, map[string]context.CancelFunc{}
	host, _ := os.Hostname()
	m.log, m.process = m.Client.log.With("group", m.Group), fmt.Sprint(host, ":", os.Getpid())
	m.current.Store(m)
	defer m.current.Store(nil)
	defer context.AfterFunc(ctx, m.drain)()
	context.AfterFunc(m.ctx, m.wakeup)
	m.Lock()
	m.updateWatchdog()
	err := m.heartbeatLoop()
	m.leave()
	m.stopAt = 0
	m.changed.Broadcast()
	for len(m.running) > 0 {
		m.changed.Wait()
	}
	m.commitLastOffsets()
	m.stopTimers()
	m.announce("revoked", sortedKeys(m.shards), m.OnRevoked)
	clear(m.shards)
	m.Unlock()
	m.watchdog.close(max(backoff, m.leaseEnd-now()))
	m.closeWarmups()
	m.log.Info("left")
	return err
}

func (m *member) heartbeatLoop() error {
	for !m.isDone() {
		outcome := m.heartbeat()
		switch outcome.Status {
		case 200, 503:
			continue
		case 404, 409, 410, 429:
			if outcome.Name == "FENCED_INSTANCE_ID" {
				return fmt.Errorf("%w: %w", ErrNameTaken, outcome)
			}
		case 401, 403:
			if !m.hasJoined {
				return outcome
			}
		default:
			return outcome
		}
		m.setLastError(outcome)
		m.log.Warn("a heartbeat was rejected", "error", outcome)
		if outcome.Status == 410 {
			break
		}
		m.backOff()
	}
	return nil
}

// drain lets the work continue until the shards have moved, or for m.Drain. Then it leaves.
func (m *member) drain() {
	m.Lock()
	m.isDraining = m.Drain > 0 && len(m.shards) > 0
	m.Unlock()
	if m.isDraining {
		m.wakeup()
		sleep(m.ctx.Done(), m.Drain)
	}
	m.leave()
}

func (m *member) isDone() bool {
	return m.ctx.Err() != nil && (len(m.shards) == 0 || now() >= m.leaseEnd)
}

// wakeup abandons the current long poll, so that the next heartbeat is sent at once.
func (m *member) wakeup() {
	select {
	case m.urgent <- errAbandoned:
	default:
	}
}

func (m *member) heartbeat() (outcome *Error) {
	sent := now()
	left := clamp(0, m.stopAt-sent, 2*maxWait)
	wait, timeout, lost := left/2, clamp(time.Second, left/4, never), m.urgent
	if left == 0 {
		timeout, lost = requestTimeout, nil
	}
	if len(m.urgent) > 0 {
		<-m.urgent
		wait, lost = 0, nil
	}
	heartbeat, result, done := m.report(wait), new(response), make(chan *Error, 1)
	if m.hasBacklog {
		heartbeat["wait_ms"], wait, lost = 0, 0, nil
		m.wakeup()
	}
	m.Unlock()
	go func() {
		done <- m.Client.attempt(context.Background(), "PUT", m.path, heartbeat, result, wait+timeout)
	}()
	select {
	case outcome = <-done:
	case outcome = <-lost:
	}
	m.Lock()
	if outcome.Status == 200 {
		m.applyResponse(*result, sent)
	} else {
		m.wakeup()
	}
	if outcome.Status == 503 && outcome != errAbandoned {
		m.loseLeader(outcome)
	}
	return outcome
}

func (m *member) report(wait time.Duration) object {
	m.sentSeq++
	var saved object
	saved, m.hasBacklog = m.nextOffsets()
	finished, released, load, failing := object{}, object{}, object{}, object{}
	for id, s := range m.shards {
		if s.isFinished && m.mayRelease(id) {
			finished[id] = s.OwnerEpoch
		}
		if 0 <= s.load && s.load <= math.MaxFloat64 {
			load[id] = min(s.load, 1<<53) // Larger ones could be encoded as overlong integers.
		}
		if s.failures.mustReport && len(failing) < maxFailures {
			failing[id] = s.failures.report(s.OwnerEpoch, m.sentSeq)
		}
	}
	for id, epoch := range m.lastResponse.Release {
		if m.mayRelease(id) {
			released[id] = epoch
		}
	}
	if now() >= m.leaseEnd {
		m.lastResponse.Version = 0
	}
	heartbeat := object{"topics": m.Topics, "version": m.lastResponse.Version,
		"address": orNull(m.Address), "session_ms": orNull(m.Session.Milliseconds()),
		"capacity": orNull(m.Capacity), "name": orNull(m.Name), "rack": orNull(m.Rack),
		"release_ms": orNull(m.Release.Milliseconds()), "start": orNull(m.Start),
		"process": m.process, "rejoin": m.hasJoined, "failures": failing,
		"former_cluster": orNull(m.formerCluster),
		"wait_ms":        wait.Milliseconds(), "leaving": m.ctx.Err() != nil && m.Back == 0,
		"offsets": saved, "released": released, "finished": finished, "load": load}
	if m.Capacity == PinnedOnly {
		heartbeat["capacity"] = 0
	}
	if m.isDraining {
		heartbeat["draining"] = true
	}
	m.reportWarmups(heartbeat)
	m.reportStalls(heartbeat)
	m.reportLag(heartbeat)
	return heartbeat
}

func orNull[T comparable](value T) any {
	if value == *new(T) {
		return nil
	}
	return value
}

func (m *member) renewLease(sent, valid time.Duration) {
	m.stopAt, m.leaseEnd = sent+valid*2/3, sent+valid
	m.stopGrace = min(valid/6, maxStopGrace)
	m.stopTimers()
	m.timers = []*time.Timer{
		time.AfterFunc(m.stopAt-now(), m.unlessRenewed(m.pause)),
		time.AfterFunc(m.leaseEnd-now(), m.unlessRenewed(m.expireLease))}
}

// unlessRenewed wraps a timer's action, which a new lease may overtake.
func (m *member) unlessRenewed(action func()) func() {
	leaseEnd := m.leaseEnd
	return func() {
		m.Lock()
		defer m.Unlock()
		if m.leaseEnd == leaseEnd {
			action()
		}
	}
}

func (m *member) stopTimers() {
	for _, timer := range m.timers {
		timer.Stop()
	}
}

func (m *member) applyResponse(result response, sent time.Duration) {
	m.renewLease(sent, time.Duration(*result.ValidMs)*time.Millisecond)
	if result.MaxTextBytes != nil {
		m.maxTextBytes.Store(result.MaxTextBytes)
	}
	if result.HasOffsets {
		m.formerCluster = result.Cluster
	}
	if m.ackedSeq == 0 {
		m.readiness.hasJoined.Store(true)
		m.log.Info("joined")
	} else if !m.hasLeader {
		m.log.Info("reached a leader again")
	}
	m.hasLeader = true
	if m.isDraining && result.Drained {
		m.leave()
	}
	if m.ctx.Err() != nil {
		result.Shards, result.Prepare = nil, nil
	} else if result.Shards == nil {
		result.Shards = m.lastResponse.Shards
	}
	m.lastResponse, m.ackedSeq, m.hasJoined = result, m.sentSeq, true
	m.ackOffsets(true)
	m.stopLostShards()
	m.updateWarmups(result.Prepare, result.Shards)
	m.startIdleShards()
	m.updateWatchdog()
	m.changed.Broadcast()
}

func (m *member) stopLostShards() {
	var revoked []string
	for id, s := range m.shards {
		s.failures.acknowledged(m.ackedSeq)
		if m.running[id] != nil && s.failures.hasRunLong() {
			m.readiness.hasSucceeded.Store(true)
		}
		if reason := m.lastResponse.Refused[id]; reason != "" {
			m.log.Warn("an offset was rejected", "shard", id, "reason", reason)
			s.rejectedSeq = m.sentSeq
			s.isFinished = s.isFinished && m.running[id] != nil // Not sent while work runs.
		}
		if m.lastResponse.Shards[id].OwnerEpoch == s.OwnerEpoch {
			continue
		} else if m.running[id] != nil {
			m.running[id]()
		} else if !s.isUnacked() {
			delete(m.shards, id)
			revoked = append(revoked, id)
		}
	}
	m.announce("revoked", revoked, m.OnRevoked)
}

func (m *member) startIdleShards() {
	var assigned []string
	for id, start := range m.lastResponse.Shards {
		if m.shards[id] == nil {
			topic, name, _ := strings.Cut(id, "/")
			m.shards[id] = &Shard{ID: id, Topic: topic, Name: name, OwnerEpoch: start.OwnerEpoch,
				member: m, saved: start.OffsetAndMetadata, rejectedSeq: -1, load: -1, lag: -1}
			assigned = append(assigned, id)
		}
		s := m.shards[id]
		isIdle := m.running[id] == nil && !s.isFinished && now() >= s.restartAt
		if isIdle && s.OwnerEpoch == start.OwnerEpoch && now() < m.stopAt && m.claimWarmup(id) {
			s.ctx, m.running[id] = context.WithCancel(m.ctx)
			s.failures.startedAt, s.activity = now(), activity{}
			go m.run(s) // It waits for the lock, so the watchdog is told first.
		}
	}
	m.announce("assigned", assigned, m.OnAssigned)
}

func (m *member) run(s *Shard) {
	var err error
	ended := make(chan struct{})
	defer func() { // The work may call runtime.Goexit.
		close(ended)
		m.onWorkDone(s, err)
	}()
	context.AfterFunc(s.ctx, func() { m.warnIfOverdue(s.ID, ended) })
	m.Lock()
	isMine := s.isMine()
	m.Unlock()
	if isMine {
		pprof.Do(s.ctx, pprof.Labels(groupLabel, m.Group, shardLabel, s.ID), func(ctx context.Context) {
			if err = catchPanic(func() error { return m.Work(ctx, s) }); errors.Is(err, ctx.Err()) {
				err = nil
			}
		})
	}
}

func (m *member) onWorkDone(s *Shard, err error) {
	if err != nil {
		m.setLastError(err)
		m.log.Error("the work failed", "shard", s.ID, "error", err)
	}
	m.Lock()
	defer m.Unlock()
	wasStopped := !s.isMine() && !s.isFinished
	if s.failures.hasRunLong() || err == nil && !wasStopped {
		m.readiness.hasSucceeded.Store(true)
	} else if !wasStopped {
		m.readiness.hasFailed.Store(true)
	}
	if delay := s.failures.ended(err); !wasStopped {
		s.restartAt = now() + delay
	}
	if !s.isMine() || err != nil {
		m.wakeup()
	}
	m.running[s.ID]()
	delete(m.running, s.ID)
	if len(m.running) <= maxLoggedShards {
		m.updateWatchdog()
	}
	m.changed.Broadcast()
}

func (m *member) pause() {
	for _, stop := range m.running {
		stop()
	}
	m.changed.Broadcast()
}

func (m *member) updateWatchdog() {
	killAt := m.leaseEnd
	if len(m.running) == 0 || m.OnLeaseExpired != nil {
		killAt = never
	}
	m.watchdog.update(watchdogMessage{KillAt: killAt, Nodes: *m.Client.nodes.Load(),
		Shards: summarize(sortedKeys(m.running)), Token: m.Client.tokens.latest()})
}
