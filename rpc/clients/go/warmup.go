package roster

// Warm-up: runs Prepare for announced shards, and Discard for those that are not assigned.
// A shard's Prepare, Discard and Work never overlap.

import (
	"context"
	"errors"
	"strings"
	"time"
)

const defaultPrepareTimeout = time.Minute

// IncomingShard is planned to move here. Another worker still owns it, so only read.
type IncomingShard struct {
	ID             string // "topic/name"
	Topic, Name    string
	Offset         int64     // as committed when it was announced; the work may begin at a later one
	Text           string    // that was committed with the offset
	Cursor         string    // as for a Shard
	StartTimestamp time.Time // as for a Shard
	OwnerAddress   string
}

func newIncomingShard(id string, entry announcement) IncomingShard {
	topic, name, _ := strings.Cut(id, "/")
	return IncomingShard{
		ID:             id,
		Topic:          topic,
		Name:           name,
		Offset:         entry.Offset,
		Text:           entry.Text,
		Cursor:         entry.Text,
		StartTimestamp: decodeOffset(entry.shardOffset).StartTimestamp(),
		OwnerAddress:   entry.Address,
	}
}

// warmup is guarded by the member's lock.
type warmup struct {
	pending              context.Context // It ends when the move no longer waits for Prepare.
	endPending           context.CancelFunc
	isReady, isCancelled bool
}

func (m *member) updateWarmups(announced map[string]announcement, assigned map[string]shardOffset) {
	for id, w := range m.warmups {
		if _, isAnnounced := announced[id]; !isAnnounced {
			_, isAssigned := assigned[id]
			if !isAssigned {
				w.isCancelled = true
			}
			w.endPending()
		}
	}
	for id, entry := range announced {
		if m.warmups[id] == nil && m.shards[id] == nil {
			w := new(warmup)
			w.pending, w.endPending = context.WithCancel(m.ctx)
			m.warmups[id] = w
			go m.runWarmup(w, newIncomingShard(id, entry))
		}
	}
	m.changed.Broadcast()
}

func (m *member) reportWarmups(body *heartbeatRequest) {
	if m.Prepare == nil {
		return
	}
	body.PrepareTimeoutMs = defaultPrepareTimeout.Milliseconds()
	if m.PrepareTimeout != 0 {
		body.PrepareTimeoutMs = m.PrepareTimeout.Milliseconds()
	}
	for id, w := range m.warmups {
		if w.isReady && w.pending.Err() == nil {
			body.Ready = append(body.Ready, id)
		}
	}
}

// claimWarmup passes what was prepared to the work. It returns false if the work must wait.
func (m *member) claimWarmup(id string) bool {
	if w := m.warmups[id]; w != nil && (!w.isReady || w.isCancelled) {
		return false
	}
	delete(m.warmups, id)
	return true
}

func (m *member) closeWarmups() {
	m.Lock()
	defer m.Unlock()
	m.updateWarmups(nil, nil)
	for len(m.warmups) > 0 {
		m.changed.Wait()
	}
}

func (m *member) runWarmup(w *warmup, shard IncomingShard) {
	err := isolate(func() error { return m.Prepare(w.pending, shard) })
	if err != nil && !errors.Is(err, w.pending.Err()) {
		m.workLog.Error("Prepare failed", "shard", shard.ID, "error", err)
	}
	m.Lock()
	defer m.Unlock()
	w.isReady = true
	m.wakeup()
	for !w.isCancelled {
		m.changed.Wait()
		if m.warmups[shard.ID] != w {
			return // The work has claimed it.
		}
	}
	if m.Discard != nil {
		m.Unlock()
		m.invoke(func() { m.Discard(shard) })
		m.Lock()
	}
	delete(m.warmups, shard.ID)
	m.wakeup()
	m.changed.Broadcast()
}
