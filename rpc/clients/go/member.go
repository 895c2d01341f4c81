package roster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"
	"uuid"
)

const (
	// A drain in which no shard has begun to move after this time gets a warning.
	drainWarningDelay = 5 * time.Second

	// The cluster gives a leaving member this long, unless it has a ReleaseTimeout.
	defaultLeaveTimeout = time.Minute

	// How long a leaving member waits for the leader to ask for its shards.
	releaseWait = 250 * time.Millisecond
)

// member is one membership of a worker, from joining to leaving. It implements the client rules in
// docs/reference/workers.md. Its lock guards it and its shards. The goroutine of runSession holds
// the lock except while it waits, and methods expect it to be held unless they take it.
type member struct {
	*Worker
	sync.Mutex
	changed sync.Cond    // signals a response, a pause, or the end of work, a hold or a warm-up
	client  *Client      // a fork of the worker's, for heartbeats
	log     *slog.Logger // It only queues, so it may be used under the lock.
	workLog *slog.Logger // for the goroutines of the application's code, which wait for it
	process string       // "host:pid"
	path    string       // It contains the member's secret.

	ctx        context.Context // It ends when the member begins to leave.
	leave      context.CancelFunc
	isDraining bool
	hasJoined  bool // as this member or an earlier one
	hasLeader  bool
	isWaitOver bool // It leaves, and no longer waits for the leader to ask for its shards.

	leaveDeadline time.Duration // when a member with a RestartTimeout gives up on its work

	lastResponse   heartbeatResponse
	sentSeq        int           // Heartbeats are numbered from 1.
	ackedSeq       int           // the last one that has succeeded
	maySendRelease bool          // A heartbeat for a release alone may follow the last one.
	hasBacklog     bool          // Some offsets did not fit into the last heartbeat.
	urgent         chan struct{} // has an item if the next heartbeat must not wait

	lease      *lease              // of the last response
	busyLeases map[*lease]struct{} // those under which work or a hold runs
	leaseTimer *time.Timer
	hasContact bool // from a renewal until the next pause
	watchdog   watchdog

	shards  map[string]*ownedShard
	warmups map[string]*warmup
	standby standby

	warmupDueAt time.Duration // when a response is needed, since only that acts on a timeout

	stopGrace  time.Duration // how long work may take to stop without a warning
	overdue    atomic.Int32  // how many shards are past that
	profiledAt time.Time
}

func newMember(ctx context.Context, w *Worker, client *Client, hasJoined bool) *member {
	host, _ := os.Hostname() // It only labels the member, and may be empty.
	m := &member{
		Worker:        w,
		client:        client,
		log:           client.logQueue.logger().With("group", w.Group),
		workLog:       client.log.With("group", w.Group),
		process:       fmt.Sprintf("%s:%d", host, os.Getpid()),
		hasJoined:     hasJoined,
		urgent:        make(chan struct{}, 1),
		shards:        map[string]*ownedShard{},
		lease:         newLease(0, 0),
		busyLeases:    map[*lease]struct{}{},
		leaveDeadline: never,
		warmupDueAt:   never,
		warmups:       map[string]*warmup{},
	}
	m.changed.L = m
	if w.DrainTimeout > 0 {
		ctx = context.WithoutCancel(ctx) // The work outlasts ctx, until drain ends it.
	}
	m.ctx, m.leave = context.WithCancel(ctx)
	return m
}

// runSession returns when the membership and all its work and holds have ended.
func (m *member) runSession(ctx context.Context) error {
	defer m.leave()
	m.path = pathOf("groups", m.Group, "members", uuid.NewV4().String())
	leavePath := fmt.Sprintf("%s?restart_timeout_ms=%d", m.path, m.RestartTimeout.Milliseconds())
	err := m.watchdog.start(ctx, leavePath, &m.client.auth.Credentials, m.log)
	if errors.Is(err, errStartCanceled) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("roster: the watchdog did not start: %w", err)
	}

	m.current.Store(m)
	defer m.current.Store(nil)
	cancelDrain := context.AfterFunc(ctx, m.drain)
	defer cancelDrain()
	context.AfterFunc(m.ctx, m.beginHandover)

	m.Lock()
	m.updateWatchdog() // It needs the nodes before a heartbeat can create the member.
	err = m.heartbeatLoop()

	// Closing the watchdog deletes the member, which frees its shards at once. So the work must
	// have ended, and its last offsets must have been sent, before that.
	m.stopAllWork()
	m.commitLastOffsets()
	m.warnOfUncommittedOffsets()
	m.stopLeaseTimer()
	m.forget(sortedKeys(m.shards))
	m.Unlock()

	// The cluster may learn of the last releases only from the deletion, so they count from there.
	hasJustReleased := now() < m.lingerUntil
	hasLeft := m.watchdog.close(max(backoff, m.lease.end-now()))
	if hasJustReleased {
		m.lingerUntil = now() + lingerTime
	}
	m.closeWarmups()
	if hasLeft {
		m.log.Info("left")
	} else {
		m.log.Info("stopped, but no node has confirmed the leave")
	}
	return err
}

// heartbeatLoop returns nil when the member has handed all shards over, has given up on that,
// or was removed.
func (m *member) heartbeatLoop() error {
	for !m.isDone() {
		if now() >= m.leaveDeadline && m.isBusy() {
			m.log.Warn("the work has outlasted the release timeout; the lease is no longer renewed",
				"timeout", m.leaveTimeout())
			return nil
		}
		m.client.resolveAllIfDue()
		mayLackTopic := m.firstSyncs.Load() > 0 // The first sync creates it.
		result := m.heartbeat()
		if result.status == http.StatusOK || result.status == http.StatusServiceUnavailable {
			continue
		}

		err := result.asError()
		isRemoved := result.status == http.StatusGone
		canRecover := isRemoved || m.isRetriable(result.status)
		// Two workers with one name would take it from each other for ever.
		if !canRecover || errors.Is(err, ErrNameTaken) {
			return err
		}
		if mayLackTopic && result.status == http.StatusNotFound {
			m.log.Info("waiting for the first sync")
		} else {
			m.setLastError(err)
			m.log.Warn("a heartbeat was rejected", "error", err)
		}
		if isRemoved {
			return nil
		}
		m.backOff()
	}
	return nil
}

func (m *member) isRetriable(status int) bool {
	switch status {
	case http.StatusNotFound, http.StatusConflict, http.StatusTooManyRequests:
		return true
	case http.StatusUnauthorized, http.StatusForbidden:
		return m.hasJoined // Credentials that have worked once are probably being rotated.
	case http.StatusMisdirectedRequest:
		return m.hasJoined // A node of another cluster may have taken the address.
	}
	return false
}

func (m *member) backOff() {
	m.Unlock()
	defer m.Lock()
	time.Sleep(backoff)
}

// drain lets the work continue until the shards have moved, for DrainTimeout, or until the lease
// ends. Then it leaves.
func (m *member) drain() {
	m.Lock()
	held := len(m.shards)
	m.isDraining = m.DrainTimeout > 0 && held > 0
	m.Unlock()
	if m.isDraining {
		m.wakeup()
		m.log.Info("draining", "timeout", m.DrainTimeout)
		warning := time.AfterFunc(drainWarningDelay, func() { m.warnUnlessMoving(held) })
		defer warning.Stop()
		sleep(m.ctx.Done(), m.DrainTimeout)
	}
	m.leave()
}

func (m *member) warnUnlessMoving(heldAtDrain int) {
	m.Lock()
	held := len(m.shards)
	isMoving := held < heldAtDrain || len(m.lastResponse.Release) > 0
	m.Unlock()
	if !isMoving {
		m.log.Warn("the worker still holds its shards; it waits for another member to take them",
			"count", held, "timeout", m.DrainTimeout)
	}
}

// beginHandover runs when the member begins to leave. The work stops at once, since the signal may
// have ended its child processes or pools. The shards stay until the leader asks for them, because
// a release is the quickest handover.
func (m *member) beginHandover() {
	m.Lock()
	defer m.Unlock()
	// Such a member never tells the cluster that it leaves, so it must time its work out itself.
	if m.RestartTimeout != 0 {
		m.leaveDeadline = now() + m.leaveTimeout()
	} else {
		time.AfterFunc(releaseWait, m.endReleaseWait)
	}
	m.requestStops()
	m.wakeup()
}

func (m *member) endReleaseWait() {
	m.Lock()
	defer m.Unlock()
	m.isWaitOver = true
	m.wakeup()
}

func (m *member) leaveTimeout() time.Duration {
	if m.ReleaseTimeout != 0 {
		return m.ReleaseTimeout
	}
	return defaultLeaveTimeout
}

func (m *member) stopAllWork() {
	m.leave()
	m.isWaitOver = true
	m.lease.stopAt = 0   // No heartbeat is sent during this wait, so Flush must not wait for one.
	m.hasContact = false // The lease is given up, which is no loss of contact.
	m.enforceLeases()
	for m.isBusy() {
		m.changed.Wait()
	}
}

func (m *member) isLeaving() bool { return m.ctx.Err() != nil }

// hasGivenUp reports whether the member leaves, and keeps no shard even if that is still assigned.
func (m *member) hasGivenUp() bool {
	return m.isLeaving() && (m.isWaitOver || m.RestartTimeout != 0)
}

// isAboutToLeave reports whether the next heartbeat has the last repeats, so that only the deletion
// of the member may follow.
func (m *member) isAboutToLeave() bool { return m.hasGivenUp() && !m.isBusy() }

func (m *member) isDone() bool {
	if m.lease.hasEnded() {
		return m.isLeaving() || m.isDraining // There is nothing left to hand over.
	}
	// A release hands a shard over sooner than the deletion of the member, so it gets one attempt.
	owesRelease := len(m.lastResponse.Release) > 0 && m.maySendRelease
	return m.isLeaving() && len(m.shards) == 0 && !owesRelease
}
