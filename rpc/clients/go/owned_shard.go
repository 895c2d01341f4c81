package roster

import (
	"context"
	"fmt"
	"strings"
	"time"

	"roster/internal/offsets"
)

const notReported = -1 // a load or a lag

// ownedShard is the Shard that a member gives to the work.
type ownedShard struct {
	id, topic, name string
	ownerEpoch      int64
	member          *member // Its lock guards the rest.

	saved       OffsetAndMetadata
	savedSeq    int   // the first heartbeat that can carry the last save
	queuedSeq   int   // the first that could have carried an unacknowledged offset
	sentSeq     int   // the last that has carried an offset of this shard
	ackedSeq    int   // the last of those that has got a response
	rejectedSeq int   // the last whose offset is not confirmed
	rejection   error // the reason for that

	ctx context.Context // of the current attempt of the work
	activity
	waits      int // running calls of Sleep and Flush
	isFinished bool
	finishSeq  int // the last heartbeat that has carried a finish
	failures   failures
	restartAt  time.Duration
	load       float64
	lag        int64
	timeLagMs  int64
}

func newOwnedShard(m *member, id string, start shardOffset) *ownedShard {
	topic, name, _ := strings.Cut(id, "/")
	return &ownedShard{
		id:          id,
		topic:       topic,
		name:        name,
		ownerEpoch:  start.OwnerEpoch,
		member:      m,
		saved:       decodeOffset(start),
		rejectedSeq: -1,
		load:        notReported,
		lag:         notReported,
		timeLagMs:   notReported,
	}
}

func (s *ownedShard) ID() string        { return s.id }
func (s *ownedShard) Topic() string     { return s.topic }
func (s *ownedShard) Name() string      { return s.name }
func (s *ownedShard) OwnerEpoch() int64 { return s.ownerEpoch }

// endCall notes a call of the application, for the detection of stalls, and unlocks the member.
func (s *ownedShard) endCall() {
	s.calledAt = time.Now()
	s.member.Unlock()
}

func (s *ownedShard) IsMine() bool {
	s.member.Lock()
	defer s.endCall()
	return s.isMine()
}

func (s *ownedShard) isMine() bool {
	return s.ctx.Err() == nil && !s.isFinished && s.member.leasePermitsWork()
}

func (s *ownedShard) Sleep(ctx context.Context, duration time.Duration) error {
	s.member.Lock()
	defer s.endCall()
	if !s.isMine() {
		return ErrShardLost
	}

	sleeping, cancel := context.WithTimeout(s.ctx, duration)
	defer cancel()
	s.hasSlept = true
	s.waits++
	s.member.Unlock()
	select {
	case <-sleeping.Done():
	case <-ctx.Done():
	}
	s.member.Lock()
	s.waits--

	if !s.isMine() {
		return ErrShardLost
	}
	return ctx.Err()
}

func (s *ownedShard) Saved() OffsetAndMetadata {
	s.member.Lock()
	defer s.member.Unlock()
	return s.saved
}

func (s *ownedShard) Cursor() string       { return s.Saved().Text }
func (s *ownedShard) StartTime() time.Time { return s.Saved().StartTime() }

func (s *ownedShard) Save(next OffsetAndMetadata) error {
	s.member.Lock()
	defer s.endCall()
	return s.save(next)
}

func (s *ownedShard) SaveCursor(cursor string) error {
	if cursor == "" {
		return fmt.Errorf("%w for %s: the cursor must not be empty", ErrInvalidOffset, s.id)
	}
	s.member.Lock()
	defer s.endCall()
	return s.save(OffsetAndMetadata{Offset: s.saved.Offset + 1, Text: cursor})
}

func (s *ownedShard) save(next OffsetAndMetadata) error {
	m := s.member
	maxTextBytes := offsets.DefaultMaxTextBytes
	if limit := m.maxTextBytes.Load(); limit != nil {
		maxTextBytes = *limit
	}
	if err := offsets.Validate(next.Offset, next.Text, next.Time, maxTextBytes); err != nil {
		return fmt.Errorf("%w for %s: %w", ErrInvalidOffset, s.id, err)
	}

	if !s.isUnacked() {
		s.queuedSeq = m.sentSeq + 1
	}
	if next.Offset > s.saved.Offset {
		m.readiness.hasSucceeded.Store(true)
	}
	s.failures.saved(next.Offset)
	s.saved = next
	s.savedSeq = m.sentSeq + 1
	if m.shards[s.id] != s {
		s.reject(s.savedSeq, ErrShardLost) // Already released, so this is never sent.
	}
	return nil
}

func (s *ownedShard) Flush(ctx context.Context) error {
	m := s.member
	stopWatching := context.AfterFunc(ctx, func() {
		m.Lock()
		defer m.Unlock()
		m.changed.Broadcast()
	})
	defer stopWatching()

	m.Lock()
	defer s.endCall()
	seq := s.savedSeq
	m.wakeup()
	for {
		switch {
		case s.rejectedSeq >= seq:
			return s.rejection
		case s.ackedSeq >= seq:
			return nil
		case !m.leasePermitsWork():
			return ErrShardLost
		}
		// Failing at each handover would make work that flushes before it acts skip a record.
		if err := ctx.Err(); err != nil && err != s.ctx.Err() {
			return err
		}
		s.waits++
		m.changed.Wait()
		s.waits--
	}
}

func (s *ownedShard) Finish() {
	s.member.Lock()
	if s.isMine() {
		s.isFinished = true
	}
	isIgnored := !s.isFinished
	s.endCall()

	if isIgnored {
		s.member.log.Warn("the finish is ignored: its work has ended or was told to stop",
			"shard", s.id, "hint", "the next call must find the end again")
	}
}

func (s *ownedShard) ReportLoad(load float64) {
	s.member.Lock()
	defer s.endCall()
	s.load = load
}

func (s *ownedShard) ReportLag(lag int64) {
	s.member.Lock()
	defer s.endCall()
	s.lag = max(lag, 0)
}

func (s *ownedShard) ReportTimeLag(lag time.Duration) {
	s.member.Lock()
	defer s.endCall()
	s.timeLagMs = max(lag.Milliseconds(), 0)
}
