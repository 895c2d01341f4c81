package roster

import (
	"context"
	"fmt"
	"time"
)

// handle is the Shard that the work or one hold gets. Each handle has its own request to stop.
// The member's lock guards it.
type handle struct {
	*ownedShard

	ctx         context.Context // It ends when the hold, or the current call of the work, must stop.
	stop        context.CancelFunc
	hasFinished bool // It has called Finish itself.

	// Only those of the work are checked for stalls.
	activity
	waits int // running calls of Sleep and Flush
}

func (h *handle) isWork() bool { return h == h.work }

func (h *handle) mustStop() bool {
	if !h.hasLease() {
		return true
	}
	// Whoever has finished the shard returns by itself, and may still need its context.
	isFinishedByAnother := h.isFinished && !h.hasFinished
	if h.member.isAssigned(h.ownedShard) && !isFinishedByAnother {
		return false
	}
	// The work stops last, since the holds may need what it cleans up.
	return !h.isWork() || len(h.holds) == 0
}

func (h *handle) stopIfDue() {
	if h.mustStop() {
		h.stop()
	}
}

// isMine does not wait for the member to notice a pause or a shutdown, which it may do late.
func (h *handle) isMine() bool {
	h.stopIfDue()
	return h.ctx.Err() == nil && !h.hasFinished
}

// endCall notes a call of the application, for the detection of stalls, and unlocks the member.
func (h *handle) endCall() {
	h.calledAt = time.Now()
	h.member.Unlock()
}

func (h *handle) IsMine() bool {
	h.member.Lock()
	defer h.endCall()
	return h.isMine()
}

func (h *handle) Sleep(ctx context.Context, duration time.Duration) error {
	h.member.Lock()
	defer h.endCall()
	if !h.isMine() {
		return ErrShardLost
	}

	sleeping, cancel := context.WithTimeout(h.ctx, duration)
	defer cancel()
	h.waits++
	h.member.Unlock()
	select {
	case <-sleeping.Done():
	case <-ctx.Done():
	}
	h.member.Lock()
	h.waits--

	if !h.isMine() {
		return ErrShardLost
	}
	return ctx.Err()
}

func (h *handle) Save(next Position) error {
	h.member.Lock()
	defer h.endCall()
	return h.saveProgress(next)
}

func (h *handle) SaveCursor(cursor string) error {
	if cursor == "" {
		return fmt.Errorf("%w for %s: the cursor must not be empty", ErrInvalidPosition, h.id)
	}
	h.member.Lock()
	defer h.endCall()
	return h.saveProgress(Position{Offset: h.saved.Offset + 1, Text: cursor})
}

// saveProgress saves the offset. Only the work's own saves say that the work succeeds.
func (h *handle) saveProgress(next Position) error {
	isHigher := next.Offset > h.saved.Offset
	if err := h.save(next); err != nil {
		return err
	}
	if h.isWork() && isHigher {
		h.member.readiness.hasSucceeded.Store(true)
		h.failures.saved(next.Offset)
	}
	return nil
}

func (h *handle) Flush(ctx context.Context) error {
	m := h.member
	stopWatching := context.AfterFunc(ctx, func() {
		m.Lock()
		defer m.Unlock()
		m.changed.Broadcast()
	})
	defer stopWatching()

	m.Lock()
	defer h.endCall()
	seq := h.savedSeq
	m.wakeup()
	for {
		switch {
		case h.rejectedSeq >= seq:
			return h.rejection
		case h.ackedSeq >= seq:
			return nil
		case !m.lease.permitsWork():
			return ErrShardLost
		}
		// Failing at each handover would make work that flushes before it acts skip a record.
		if err := ctx.Err(); err != nil && err != h.ctx.Err() {
			return err
		}
		h.waits++
		m.changed.Wait()
		h.waits--
	}
}

func (h *handle) Finish() {
	h.member.Lock()
	if h.isMine() {
		h.hasFinished = true
		// Work that outlasts a hold may have left its loop at the application's own signal.
		if !h.member.isLeaving() {
			h.isFinished = true
		}
		h.requestStops()
	}
	isIgnored := !h.isFinished
	h.endCall()

	if isIgnored {
		h.member.workLog.Warn("the finish is ignored: its work has ended or was told to stop",
			"shard", h.id, "hint", "the next call must find the end again")
	}
}

func (h *handle) ReportLoad(load float64) {
	h.member.Lock()
	defer h.endCall()
	h.load = load
}

func (h *handle) ReportLag(lag int64) {
	h.member.Lock()
	defer h.endCall()
	h.lag = max(lag, 0)
}

func (h *handle) ReportTimeLag(lag time.Duration) {
	h.member.Lock()
	defer h.endCall()
	h.timeLagMs = max(lag.Milliseconds(), 0)
}
