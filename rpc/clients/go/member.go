package roster

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log"
	"strings"
	"sync"
	"time"
)

const restTime = time.Second // after a refusal, and before work that has ended by itself runs again

type object = map[string]any

type progress struct {
	OwnerEpoch int64 `json:"owner_epoch"`
	Position
}

type answer struct {
	Version int64
	ValidMs time.Duration `json:"valid_ms"`
	Shards  map[string]progress
	Release map[string]int64
	Refused map[string]string
}

// member is one membership in a group. It keeps the rules of a client, which docs/WORKERS.md names.
// Its methods hold the lock, and give it up only while they wait.
type member struct {
	Worker
	sync.Mutex
	changed     sync.Cond
	path        string
	keeper      keeper
	told        answer        // what the cluster has said
	stopAt, end time.Duration // the promise
	pauseTimer  *time.Timer
	shards      map[string]*Shard
	running     map[string]context.CancelFunc
	ctx         context.Context // The member is leaving when it has ended.
	urgent      chan struct{}
}

// live returns when the member has left or was removed, and none of its work runs.
func (m *member) live(ctx context.Context) error {
	var id [16]byte
	if _, err := rand.Read(id[:]); err != nil {
		return err
	}
	m.path = pathOf("groups", m.Group,
		fmt.Sprintf("members/%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:]))
	if err := m.keeper.start(fmt.Sprint(m.path, "?back_ms=", m.Back.Milliseconds())); err != nil {
		return fmt.Errorf("the keeper did not start: %w", err)
	}
	ctx, leave := context.WithCancel(ctx)
	m.ctx, m.changed.L, m.urgent = ctx, m, make(chan struct{}, 1)
	m.shards, m.running = map[string]*Shard{}, map[string]context.CancelFunc{}
	m.pauseTimer = time.AfterFunc(0, m.pauseIfDue)
	defer m.pauseTimer.Stop()
	go func() {
		<-ctx.Done()
		m.hurry()
	}()
	m.Lock()
	defer m.Unlock()
	m.tellKeeper()
	err := m.keepBeating()
	leave()
	m.stopAt = 0
	m.changed.Broadcast()
	for len(m.running) > 0 {
		m.changed.Wait()
	}
	if m.hasToTell() {
		m.beat() // Progress counts even if the answer is 410.
	}
	m.keeper.dismiss(within(restTime, m.end-now(), never))
	return err
}

func (m *member) keepBeating() error {
	for m.ctx.Err() == nil || m.hasToTell() {
		err := m.beat()
		if err == nil || err.Status == 503 {
			continue
		}
		mayBeRenewed := err.Status == 401 && m.told.Version > 0
		if s := err.Status; s != 404 && s != 409 && s != 410 && s != 429 && !mayBeRenewed {
			return err
		}
		log.Print("roster: a beat was refused: ", err.Message)
		if err.Status == 410 {
			break
		}
		m.Unlock()
		time.Sleep(restTime)
		m.Lock()
	}
	return nil
}

func (m *member) hasToTell() bool {
	return len(m.shards)+len(m.told.Release) > 0 && now() < m.end
}

// hurry lets the next beat go now, and the held one count as lost.
func (m *member) hurry() {
	select {
	case m.urgent <- struct{}{}:
	default:
	}
}

func (m *member) beat() *Error {
	sent := now()
	wait, timeout := time.Duration(0), answerTime
	if left := m.stopAt - sent; left > 0 {
		wait, timeout = within(0, left/2, holdTime), within(time.Second, left/4, never)
	}
	select {
	case <-m.urgent:
		wait = 0
	default:
	}
	said, finished, released, load := object{}, object{}, object{}, object{}
	saves := map[*Shard]int{}
	for id, s := range m.shards {
		if s.load != nil {
			load[id] = *s.load
		}
		if s.saves > s.answered {
			said[id], saves[s] = progress{s.OwnerEpoch, s.position}, s.saves
		}
		if s.isFinished && m.running[id] == nil {
			finished[id] = s.OwnerEpoch
		}
	}
	for id, epoch := range m.told.Release {
		if m.running[id] == nil {
			released[id] = epoch
		}
	}
	beat := object{"topics": m.Topics, "address": orNull(m.Address), "name": orNull(m.Name),
		"session_ms": orNull(m.Session.Milliseconds()), "capacity": orNull(m.Capacity),
		"version": m.told.Version, "wait_ms": wait.Milliseconds(),
		"leaving":  m.ctx.Err() != nil && m.Back == 0,
		"progress": said, "released": released, "finished": finished, "load": load}
	if sent >= m.end {
		beat["version"] = 0
	}
	told, err := m.ask(beat, wait, timeout)
	if err != nil {
		m.hurry()
		return err
	}
	for id, reason := range told.Refused {
		log.Printf("roster: the progress of %s did not count: %s", id, reason)
	}
	for s, count := range saves {
		s.answered, s.isRefused = count, told.Refused[s.ID] != ""
	}
	m.follow(*told, sent)
	for id := range finished { // If that was refused, the next answer starts the work.
		if s := m.shards[id]; s != nil && told.Refused[id] != "" {
			s.isFinished = false
		}
	}
	m.changed.Broadcast()
	return nil
}

func (m *member) ask(beat object, wait, timeout time.Duration) (*answer, *Error) {
	m.Unlock()
	defer m.Lock()
	told, done, urgent := new(answer), make(chan *Error, 1), m.urgent
	go func() {
		done <- m.Client.attempt(context.Background(), "PUT", m.path, beat, told, wait+timeout)
	}()
	if wait == 0 {
		urgent = nil
	}
	select {
	case err := <-done:
		return told, err
	case <-urgent:
		return nil, &Error{Status: 503}
	}
}

// follow takes the promise, stops the work that the share does not name, and starts the rest.
func (m *member) follow(told answer, sent time.Duration) {
	valid := told.ValidMs * time.Millisecond
	m.stopAt, m.end = sent+valid*2/3, sent+valid
	m.pauseTimer.Reset(m.stopAt - now())
	if m.ctx.Err() != nil {
		told.Shards = nil
	} else if told.Shards == nil {
		told.Shards = m.told.Shards
	}
	m.told = told
	for id, s := range m.shards {
		if told.Shards[id].OwnerEpoch == s.OwnerEpoch {
			continue
		} else if stop := m.running[id]; stop != nil {
			stop()
		} else if s.answered == s.saves {
			delete(m.shards, id)
		}
	}
	for id, start := range told.Shards {
		if m.shards[id] == nil {
			topic, name, _ := strings.Cut(id, "/")
			m.shards[id] = &Shard{ID: id, Topic: topic, Name: name, OwnerEpoch: start.OwnerEpoch,
				member: m, position: start.Position}
		}
		s := m.shards[id]
		if s.OwnerEpoch == start.OwnerEpoch && !s.isFinished && m.running[id] == nil && now() < m.stopAt {
			s.ctx, m.running[id] = context.WithCancel(m.ctx)
			go m.run(s.ctx, s) // It waits for the lock, so the keeper is told first.
		}
	}
	m.tellKeeper()
}

func (m *member) run(ctx context.Context, s *Shard) {
	defer func() {
		m.Lock()
		defer m.Unlock()
		m.running[s.ID]()
		delete(m.running, s.ID)
		if len(m.running) == 0 {
			m.tellKeeper()
		}
		if s.isFinished || m.ctx.Err() != nil {
			m.hurry()
		}
		m.changed.Broadcast()
	}()
	if s.IsMine() {
		if err := m.Work(ctx, s); err != nil && !errors.Is(err, ctx.Err()) {
			log.Printf("roster: the work on %s has failed: %v", s.ID, err)
		}
	}
	if s.IsMine() {
		sleep(ctx.Done(), restTime)
	}
}

func (m *member) pauseIfDue() {
	m.Lock()
	defer m.Unlock()
	if now() >= m.stopAt {
		for _, stop := range m.running {
			stop()
		}
		m.changed.Broadcast()
	}
}

func (m *member) tellKeeper() {
	end := m.end
	if len(m.running) == 0 {
		end = never
	}
	m.keeper.tell(end, *m.Client.nodes.Load())
}

func orNull[T comparable](value T) any {
	var zero T
	if value == zero {
		return nil
	}
	return value
}
