package roster

import (
	"context"
	"errors"
	"time"
)

// Position says where the work stands.
type Position struct {
	Offset int64  `json:"offset"`
	Text   string `json:"text"`
	TimeMs int64  `json:"time,omitempty"`
}

// Shard is a shard under one owner epoch.
type Shard struct {
	ID          string // "topic/name"
	Topic, Name string
	OwnerEpoch  int64 // Send it along with each write to a store that can compare it.

	member                     *member // Its lock guards the rest.
	ctx                        context.Context
	position                   Position
	savedInBeat, refusedInBeat int
	load                       float64
	isFinished                 bool
	restsUntil                 time.Duration
}

// IsMine is asked before each piece of work. If it is false, save and return. Unlike the context,
// it notices a machine's sleep at once.
func (s *Shard) IsMine() bool {
	s.member.Lock()
	defer s.member.Unlock()
	return s.isMine()
}

func (s *Shard) isMine() bool {
	return s.ctx.Err() == nil && !s.isFinished && now() < s.member.stopAt
}

// Position returns what was saved last, here or by an earlier owner.
func (s *Shard) Position() Position {
	s.member.Lock()
	defer s.member.Unlock()
	return s.position
}

// Save notes where the next owner begins. The next beat stores it, before any handover.
func (s *Shard) Save(p Position) {
	s.member.Lock()
	defer s.member.Unlock()
	s.position, s.savedInBeat = p, s.member.beatsSent+1
	if s.member.shards[s.ID] != s {
		s.refusedInBeat = s.savedInBeat // It is given up, so no beat takes this.
	}
}

// Flush waits until the cluster has what was saved. It fails if that is not certain.
func (s *Shard) Flush() error {
	s.member.Lock()
	defer s.member.Unlock()
	beat := s.savedInBeat
	s.member.hurry()
	for s.member.beatsAnswered < beat && now() < s.member.stopAt {
		s.member.changed.Wait()
	}
	if s.member.beatsAnswered < beat || s.refusedInBeat >= beat {
		return errors.New("the progress is not confirmed")
	}
	return nil
}

// Finish says that this sealed shard has been read to its end. Return afterwards.
func (s *Shard) Finish() {
	s.member.Lock()
	defer s.member.Unlock()
	s.isFinished = true
}

// ReportLoad says how much work the shard is, in the group's common unit.
func (s *Shard) ReportLoad(load float64) {
	s.member.Lock()
	defer s.member.Unlock()
	s.load = load
}
