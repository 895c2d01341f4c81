package roster

// What cannot be seen from outside, or only in a race. These tests choose the order.

import (
	"context"
	"encoding/json"
	"math"
	"strings"
	"syscall"
	"testing"
	"time"
)

func clientOf(nodes ...string) *Client {
	client, err := NewClient(Config{Nodes: nodes})
	if err != nil {
		panic(err)
	}
	return client
}

// pipeToWatchdog records the messages that a watchdog would get.
type pipeToWatchdog struct{ messages []watchdogMessage }

func (p *pipeToWatchdog) Close() error { return nil }

func (p *pipeToWatchdog) Write(line []byte) (int, error) {
	var message watchdogMessage
	err := json.Unmarshal(line, &message)
	p.messages = append(p.messages, message)
	return len(line), err
}

func (p *pipeToWatchdog) last() watchdogMessage { return p.messages[len(p.messages)-1] }

// owning returns a member without work, which owns t/a and t/b under epoch 1.
func owning() (*member, *pipeToWatchdog) {
	client := clientOf("node")
	m := newMember(context.Background(), &Worker{Client: client}, client, false)
	pipe := new(pipeToWatchdog)
	m.watchdog.pipe = pipe
	respond(m, `{"shards": {"t/a": {"owner_epoch": 1}, "t/b": {"owner_epoch": 1}}}`)
	return m, pipe
}

// respond applies a response with a lease of an hour.
func respond(m *member, body string) {
	validMs := time.Hour.Milliseconds()
	response := heartbeatResponse{ValidMs: &validMs}
	if err := json.Unmarshal([]byte(body), &response); err != nil {
		panic(err)
	}
	m.nextHeartbeat()
	m.applyResponse(response, now())
	m.stopLeaseTimer()
	m.takeWakeup()
}

// working returns a member, and the handle of work on t/a that counts as running.
func working(stopAt time.Duration) (*member, *handle) {
	m, _ := owning()
	m.lease.stopAt = stopAt
	s := m.shards["t/a"]
	s.work.ctx, s.work.stop = context.WithCancel(context.Background())
	s.isWorking = true
	m.trackBusy(s)
	return m, s.work
}

func TestWorkThatNoticesAPauseBeforeTheTimerDoesNotRest(t *testing.T) {
	m, s := working(now())
	m.onWorkDone(s.ownedShard, nil)
	if s.restartAt != 0 || len(m.urgent) == 0 {
		t.Error("the next response would not start the work")
	}
}

func TestARenewalThatOvertakesTheTimerDoesNotUndoAPause(t *testing.T) {
	m, s := working(now())
	respond(m, `{}`)
	s.Finish()
	if s.IsMine() || s.isFinished {
		t.Error("work that may have seen the pause goes on, or has finished its shard")
	}
}

func TestAFinishBeforeTheStopStands(t *testing.T) {
	m, s := working(never)
	s.Finish()
	m.lease.stopAt = now()
	m.pause()
	s.Finish()
	m.onWorkDone(s.ownedShard, nil)
	if len(m.nextHeartbeat().Finished) == 0 {
		t.Error("the stop has undone the finish")
	}
}

func TestARejectionAppliesOnlyToWhatItsHeartbeatHasCarried(t *testing.T) {
	m, s := working(never)
	m.lastResponse.Rejected = map[string]string{s.id: "too long"}
	s.SaveCursor("a")
	m.nextHeartbeat()
	s.Finish()
	m.onWorkDone(s.ownedShard, nil)
	m.ackOffsets(nil)
	m.recordRejections()
	if len(m.nextHeartbeat().Finished) == 0 {
		t.Error("the rejection of an offset has undone a later finish")
	}

	m.recordRejections()
	if s.isFinished || s.rejectedSeq == m.sentSeq {
		t.Error("the rejection of a finish was taken for that of an offset")
	}
}

func TestOnlyAWorkerWithAnAddressAndARecentReleaseLingers(t *testing.T) {
	m, s := working(never)
	m.Address = "here:80"
	m.noteReleased(nil)
	if m.lingerLeft() > 0 {
		t.Error("it lingers without a release")
	}
	m.noteReleased([]string{s.id})
	m.Address = ""
	if m.lingerLeft() > 0 {
		t.Error("it lingers without an address")
	}
}

func TestThePortIs9095UnlessOneIsNamed(t *testing.T) {
	urls := strings.Join(*clientOf("a", "https://b/", "[::1]", "[::1]:80/").nodes.Load(), " ")
	if urls != "http://a:9095 https://b:9095 http://[::1]:9095 http://[::1]:80" {
		t.Error(urls)
	}
}

func TestALackOfOpenFilesPasses(t *testing.T) {
	t.Setenv("ROSTER_TOKEN_FILE", "/dev/null")
	var limit syscall.Rlimit
	syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit)
	defer syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit)
	syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Max: limit.Max})
	r := request{method: "GET", path: "/leaderz"}
	result := clientOf("a").attempt(context.Background(), r, requestTimeout)
	if result.status != 503 || !strings.Contains(result.Message, "/dev/null") {
		t.Error(result)
	}
}

func TestAnEndlessLoadIsNotReported(t *testing.T) {
	m, s := working(never)
	s.ReportLoad(math.Inf(1))
	if len(m.nextHeartbeat().Load) > 0 {
		t.Error("the heartbeat has it")
	}
}

func TestATimerThatANewLeaseHasOvertakenStopsNothing(t *testing.T) {
	m, s := working(never)
	m.renewLease(now(), time.Hour)
	defer m.stopLeaseTimer()
	m.onLeaseTimer()
	if !s.IsMine() {
		t.Error("the work was stopped")
	}
}
