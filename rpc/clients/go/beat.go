package roster

import (
	"context"
	"errors"
	"time"
)

const (
	restTime   = time.Second // after a refusal, and before work that has ended by itself runs again
	promptTime = time.Second // While work goes on, a silent node gets so long, or a ninth of the promise.
)

type progress struct {
	OwnerEpoch int64 `json:"owner_epoch"`
	Position
}

type beat struct {
	Topics    []string            `json:"topics"`
	Address   string              `json:"address,omitempty"`
	SessionMs int64               `json:"session_ms,omitempty"`
	Capacity  int                 `json:"capacity,omitempty"`
	Name      string              `json:"name,omitempty"`
	Version   int64               `json:"version"`
	WaitMs    int64               `json:"wait_ms"`
	Leaving   bool                `json:"leaving"`
	Progress  map[string]progress `json:"progress"`
	Released  map[string]int64    `json:"released"`
	Finished  map[string]int64    `json:"finished"`
	Load      map[string]float64  `json:"load"`

	saves map[*Shard]int // which save of each shard Progress has
	over  []string       // shards of which this beat says the last word
}

type answer struct {
	Version int64
	ValidMs int64 `json:"valid_ms"`
	Shards  map[string]progress
	Release map[string]int64
	Refused map[string]string
}

func (m *member) keepBeating() error {
	failures := 0
	for !m.isLeaving || (len(m.shards) > 0 && now() < m.end) {
		var refused *RefusedError
		switch err := m.beat(failures > 0); {
		case err == nil:
			failures = 0
		case errors.Is(err, ErrUnreachable):
			if failures++; failures%100 == 10 {
				m.Log.Print("roster: ", err)
			}
			m.unlocked(func() { restAfter(failures) })
		case !errors.As(err, &refused):
			return err
		case refused.Status == 410:
			m.Log.Print("roster: the member was removed: ", err)
			return nil
		case refused.Status == 404 || refused.Status == 409 || refused.Status == 429,
			refused.Status == 401 && m.version > 0: // The credentials may be renewed.
			m.Log.Print("roster: a beat was refused: ", err)
			m.unlocked(func() { time.Sleep(restTime) })
		default:
			return err
		}
	}
	return nil
}

func (m *member) beat(isRepeated bool) error {
	sent, b, timeout := now(), m.compose(), answerTime
	if sent < m.end {
		b.Version = m.version
	}
	if sent < m.stopAt {
		if timeout = m.valid / 9; timeout < promptTime {
			timeout = promptTime
		}
	}
	select {
	case <-m.urgent:
	default:
		if wait := shorter(m.valid/4, holdTime); sent+m.valid/3 < m.stopAt && !isRepeated {
			b.WaitMs, timeout = wait.Milliseconds(), timeout+wait
		}
	}
	told, err := m.ask(b, timeout)
	if told == nil || err != nil {
		return err
	}
	m.settle(b, told.Refused)
	m.renew(sent, time.Duration(told.ValidMs)*time.Millisecond)
	m.follow(told)
	m.changed.Broadcast()
	return nil
}

func (m *member) compose() *beat {
	b := &beat{Topics: m.Topics, Address: m.Address, SessionMs: m.Session.Milliseconds(),
		Capacity: m.Capacity, Name: m.Name, Leaving: m.isLeaving && m.Back == 0,
		Progress: map[string]progress{}, Released: map[string]int64{},
		Finished: map[string]int64{}, Load: map[string]float64{}, saves: map[*Shard]int{}}
	for id, s := range m.shards {
		if s.saves > s.savesAnswered {
			b.Progress[id], b.saves[s] = progress{s.OwnerEpoch, s.position}, s.saves
		}
		if s.load != nil {
			b.Load[id] = *s.load
		}
		if s.isFinished && !m.running[id] {
			b.Finished[id] = s.OwnerEpoch
		}
		if s.isDropped && !m.running[id] {
			b.over = append(b.over, id)
		}
	}
	for id, epoch := range m.release {
		if !m.running[id] {
			b.Released[id] = epoch
		}
	}
	return b
}

// ask returns nil if something urgent comes while the beat is held.
func (m *member) ask(b *beat, timeout time.Duration) (*answer, error) {
	m.Unlock()
	defer m.Lock()
	told, done := new(answer), make(chan error, 1)
	go func() {
		done <- m.Client.attempt(context.Background(), request{"PUT", m.path, b, timeout}, told)
	}()
	if b.WaitMs == 0 {
		return told, <-done
	}
	select {
	case err := <-done:
		return told, err
	case <-m.urgent:
		m.hurry() // The next beat must not wait.
		return nil, nil
	}
}

// settle notes that the cluster has heard what the beat said.
func (m *member) settle(b *beat, refused map[string]string) {
	for id, reason := range refused {
		m.Log.Printf("roster: the progress of %s did not count: %s", id, reason)
	}
	for s, count := range b.saves {
		s.savesAnswered = count
		if refused[s.ID] == "" {
			s.savesStored = count
		}
	}
	for id := range b.Finished {
		m.shards[id].isFinished = refused[id] == ""
	}
	for _, id := range b.over {
		delete(m.shards, id)
	}
}
