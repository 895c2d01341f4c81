package roster

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"
)

// member is one membership in a group, from its first beat to its DELETE. Its methods expect the
// lock to be held, and give it up only while they wait.
type member struct {
	Worker
	path   string
	keeper *keeper
	urgent chan struct{}

	sync.Mutex
	changed            sync.Cond
	version            int64
	share              map[string]progress
	release            map[string]int64
	valid, stopAt, end time.Duration // the promise
	pauseTimer         *time.Timer
	shards             map[string]*Shard
	running            map[string]bool
	isLeaving          bool
}

// live returns when a new member has left or was removed, and none of its work runs.
func live(ctx context.Context, w Worker) error {
	id, err := newUUID()
	if err != nil {
		return err
	}
	m := &member{Worker: w, path: pathOf("groups", w.Group, "members", id),
		urgent: make(chan struct{}, 1), shards: map[string]*Shard{}, running: map[string]bool{}}
	m.changed.L = m
	farewell := m.path
	if w.Back > 0 {
		farewell += fmt.Sprint("?back_ms=", w.Back.Milliseconds())
	}
	if m.keeper, err = startKeeper(w.Client, farewell); err != nil {
		return fmt.Errorf("the keeper did not start: %w", err)
	}
	defer m.keeper.dismiss()
	m.pauseTimer = time.AfterFunc(0, func() { m.locked(m.pauseIfDue) })
	defer m.pauseTimer.Stop()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		<-ctx.Done()
		m.locked(m.leave)
	}()
	m.locked(func() {
		err = m.keepBeating()
		m.stopAt = 0
		m.leave()
		m.changed.Broadcast()
		for len(m.running) > 0 {
			m.changed.Wait()
		}
		if len(m.shards) > 0 && now() < m.end {
			_ = m.beat(true) // Progress counts even if the answer is 410.
		}
	})
	if now() < m.end {
		if err := w.Client.Call(context.Background(), "DELETE", farewell, nil, nil); err != nil {
			w.Log.Print("roster: could not leave, so the shards wait for the session's end: ", err)
		}
	}
	return err
}

func (m *member) leave() {
	m.isLeaving = true
	for _, s := range m.shards {
		s.drop()
	}
	m.hurry()
}

func (m *member) pauseIfDue() {
	if now() < m.stopAt {
		return
	}
	for _, s := range m.shards {
		s.stop()
	}
	m.changed.Broadcast()
}

func (m *member) hurry() {
	select {
	case m.urgent <- struct{}{}:
	default:
	}
}

func (m *member) renew(sent, valid time.Duration) {
	m.valid, m.stopAt, m.end = valid, sent+valid*2/3, sent+valid
	m.tellKeeper()
	m.pauseTimer.Reset(m.stopAt - now())
}

// follow stops the work that the share does not name, and starts the work that it names.
func (m *member) follow(told *answer) {
	m.version, m.release = told.Version, told.Release
	if told.Shards != nil {
		m.share = told.Shards
	}
	for id, s := range m.shards {
		if m.share[id].OwnerEpoch != s.OwnerEpoch {
			s.drop()
		}
	}
	if m.isLeaving {
		return
	}
	for id, start := range m.share {
		if m.shards[id] == nil {
			topic, name, _ := strings.Cut(id, "/")
			m.shards[id] = &Shard{ID: id, Topic: topic, Name: name, OwnerEpoch: start.OwnerEpoch,
				member: m, position: start.Position, stop: func() {}}
		}
		if s := m.shards[id]; !m.running[id] && s.mayRun() && now() >= s.restsUntil {
			m.start(s)
		}
	}
}

func (m *member) start(s *Shard) {
	s.ctx, s.stop = context.WithCancel(context.Background())
	m.running[s.ID] = true
	m.tellKeeper()
	go func() {
		defer m.locked(func() { m.ended(s) })
		if !s.IsMine() {
			return
		}
		if err := m.Work(s.ctx, s); err != nil && !errors.Is(err, s.ctx.Err()) {
			m.Log.Printf("roster: the work on %s has failed: %v", s.ID, err)
		}
	}()
}

func (m *member) ended(s *Shard) {
	s.stop()
	delete(m.running, s.ID)
	m.tellKeeper()
	if now() < m.stopAt {
		s.restsUntil = now() + restTime
	}
	if s.isFinished || m.isLeaving {
		m.hurry()
	}
	m.changed.Broadcast()
}

func (m *member) tellKeeper() {
	if len(m.running) > 0 {
		m.keeper.killAt(m.end)
	} else {
		m.keeper.killAt(0)
	}
}

func (m *member) locked(do func()) {
	m.Lock()
	defer m.Unlock()
	do()
}

func (m *member) unlocked(do func()) {
	m.Unlock()
	defer m.Lock()
	do()
}

func newUUID() (string, error) {
	var b [16]byte
	_, err := rand.Read(b[:])
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:]), err
}
