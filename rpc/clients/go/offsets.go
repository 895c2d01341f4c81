package roster

// How saved offsets are spread over heartbeats. The member's lock is held.

import (
	"encoding/json"
	"slices"
	"time"
)

const maxOffsetsBytes = 512 << 10 // per heartbeat: half of the limit for a request

func (s *Shard) isUnacked() bool { return s.savedSeq > s.ackedSeq }

// nextOffsets returns the oldest unacknowledged offsets that fit into the heartbeat m.sentSeq.
func (m *member) nextOffsets() (offsets object, hasMore bool) {
	var queue []*Shard
	for _, s := range m.shards {
		if s.isUnacked() {
			queue = append(queue, s)
		}
	}
	slices.SortFunc(queue, func(a, b *Shard) int { return a.queuedSeq - b.queuedSeq })
	offsets, size := object{}, 0
	for _, s := range queue {
		offset := shardOffset{s.OwnerEpoch, s.saved}
		encoded, _ := json.Marshal(object{s.ID: offset})
		if size += len(encoded); size > maxOffsetsBytes && len(offsets) > 0 {
			return offsets, true
		}
		offsets[s.ID], s.sentSeq = offset, m.sentSeq
	}
	return offsets, false
}

// mayRelease reports whether the work has ended, and no offset is left for a later heartbeat.
func (m *member) mayRelease(id string) bool {
	s := m.shards[id]
	return m.running[id] == nil && (s == nil || !s.isUnacked() || s.sentSeq == m.sentSeq)
}

// ackOffsets takes the offsets of the last heartbeat off the queue.
func (m *member) ackOffsets(areConfirmed bool) {
	for _, s := range m.shards {
		if s.sentSeq != m.sentSeq {
			continue
		}
		s.ackedSeq, s.queuedSeq = m.sentSeq, m.sentSeq+1
		if !areConfirmed {
			s.rejectedSeq = m.sentSeq
		}
	}
}

// commitLastOffsets runs after all work has ended. Offsets are committed even with a 410.
func (m *member) commitLastOffsets() {
	for deadline := now() + retryTime; !m.isDone() && now() < deadline; {
		switch status := m.heartbeat().Status; status {
		case 200, 410:
			if m.ackOffsets(status == 200); !m.hasBacklog {
				return
			}
		case 503:
		case 401, 403, 404, 409, 429:
			m.backOff()
		default:
			return
		}
	}
}

func (m *member) backOff() {
	m.Unlock()
	defer m.Lock()
	time.Sleep(backoff)
}
