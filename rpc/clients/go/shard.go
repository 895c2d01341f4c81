package roster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"
)

const defaultMaxTextBytes = 4096

// OffsetAndMetadata is where work on a shard resumes.
type OffsetAndMetadata struct {
	Offset int64  `json:"offset"`
	Text   string `json:"text,omitempty"`
	TimeMs int64  `json:"time,omitempty"`
}

// Shard is a shard under one owner epoch.
type Shard struct {
	ID          string // "topic/name"
	Topic, Name string
	OwnerEpoch  int64 // A fencing token: pass it with each write to an external store.

	member                *member // Its lock guards the rest.
	ctx                   context.Context
	saved                 OffsetAndMetadata
	savedSeq, rejectedSeq int
	queuedSeq             int // the first heartbeat that could have carried an unacknowledged offset
	sentSeq, ackedSeq     int // the last heartbeats that carried an offset of this shard
	load                  float64
	isFinished            bool
	failures              failures
	restartAt             time.Duration
	lag                   int64 // -1 until it is reported
	waits                 int   // running calls of Sleep and Flush
	activity
}

// IsMine must be checked before each unit of work. If it is false, save and return. Unlike the
// context, it notices a suspend at once.
func (s *Shard) IsMine() bool {
	s.member.Lock()
	defer s.endCall()
	return s.isMine()
}

func (s *Shard) isMine() bool {
	return s.ctx.Err() == nil && !s.isFinished && now() < s.member.stopAt
}

// Sleep waits for the duration, but wakes early when the work must stop. It returns IsMine().
// Idle work should wait here: after its first call, any other long wait is reported as a stall.
func (s *Shard) Sleep(duration time.Duration) bool {
	s.member.Lock()
	defer s.endCall()
	if done := s.ctx.Done(); s.isMine() {
		s.waits, s.hasSlept = s.waits+1, true
		s.member.Unlock()
		sleep(done, duration)
		s.member.Lock()
		s.waits--
	}
	return s.isMine()
}

// Saved returns what was saved last, here or by an earlier owner.
func (s *Shard) Saved() OffsetAndMetadata {
	s.member.Lock()
	defer s.member.Unlock()
	return s.saved
}

// Save sets the offset to resume from. A heartbeat commits it, before any handover.
// It fails, and changes nothing, if a value is invalid or the text exceeds the cluster's limit.
func (s *Shard) Save(p OffsetAndMetadata) error {
	if p.Offset < 0 {
		return fmt.Errorf("the offset of %s must not be negative", s.ID)
	}
	maxTextBytes := defaultMaxTextBytes
	if limit := s.member.maxTextBytes.Load(); limit != nil {
		maxTextBytes = *limit
	}
	if p.TimeMs > 0 { // The time is stored in front of the text.
		maxTextBytes -= len(fmt.Sprintf("ts=%d ", p.TimeMs))
	}
	if len(p.Text) > maxTextBytes || !utf8.ValidString(p.Text) || strings.ContainsRune(p.Text, 0) {
		return fmt.Errorf("the text of %s must be at most %d bytes of UTF-8 without NUL",
			s.ID, maxTextBytes)
	}
	s.member.Lock()
	defer s.endCall()
	if !s.isUnacked() {
		s.queuedSeq = s.member.sentSeq + 1
	}
	if p.Offset > s.saved.Offset {
		s.member.readiness.hasSucceeded.Store(true)
	}
	s.saved, s.savedSeq = p, s.member.sentSeq+1
	if s.member.shards[s.ID] != s {
		s.rejectedSeq = s.savedSeq // Already released, so this is never sent.
	}
	return nil
}

// Flush waits until the saved offset is committed. It fails if unconfirmed.
func (s *Shard) Flush() error {
	s.member.Lock()
	defer s.endCall()
	heartbeat := s.savedSeq
	s.member.wakeup()
	for max(s.ackedSeq, s.rejectedSeq) < heartbeat && now() < s.member.stopAt {
		s.waits++
		s.member.changed.Wait()
		s.waits--
	}
	if s.ackedSeq < heartbeat || s.rejectedSeq >= heartbeat {
		return errors.New("the offset is not confirmed")
	}
	return nil
}

// Finish says that this sealed shard has been read to its end. Return afterwards.
func (s *Shard) Finish() {
	s.member.Lock()
	defer s.endCall()
	s.isFinished = true
}

// ReportLoad reports the shard's load for balancing, in a unit common to the group.
func (s *Shard) ReportLoad(load float64) {
	s.member.Lock()
	defer s.endCall()
	s.load = load
}

// ReportLag reports by how many offsets the work is behind. A negative lag counts as 0.
func (s *Shard) ReportLag(lag int64) {
	s.member.Lock()
	defer s.endCall()
	s.lag = max(lag, 0)
}
