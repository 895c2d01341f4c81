package roster

// What cannot be seen from outside, or only in a race. These tests choose the order.

import (
	"context"
	"io"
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

// working returns a member without a watchdog, and a shard whose work counts as running.
func working(stopAt time.Duration) (*member, *ownedShard) {
	m := newMember(context.Background(), &Worker{Client: clientOf("node")}, false)
	m.stopAt = stopAt
	reader, writer := io.Pipe()
	reader.Close()
	m.watchdog.pipe = writer
	s := newOwnedShard(m, "t/a", shardOffset{})
	m.shards[s.id] = s
	s.ctx, m.running[s.id] = context.WithCancel(context.Background())
	return m, s
}

func TestWorkThatNoticesAPauseBeforeTheTimerDoesNotRest(t *testing.T) {
	m, s := working(now())
	m.onWorkDone(s, nil)
	if s.restartAt != 0 || len(m.urgent) == 0 {
		t.Error("the next response would not start the work")
	}
}

func TestARenewalThatOvertakesTheTimerDoesNotUndoAPause(t *testing.T) {
	m, s := working(now())
	m.renewLease(now(), time.Hour)
	defer m.stopTimers()
	s.Finish()
	if s.IsMine() || s.isFinished {
		t.Error("work that may have seen the pause goes on, or has finished its shard")
	}
}

func TestAFinishBeforeTheStopStands(t *testing.T) {
	m, s := working(never)
	s.Finish()
	m.pause()
	s.Finish()
	m.onWorkDone(s, nil)
	if len(m.nextHeartbeat().Finished) == 0 {
		t.Error("the stop has undone the finish")
	}
}

func TestARefusalAppliesOnlyToWhatItsHeartbeatHasCarried(t *testing.T) {
	m, s := working(never)
	m.lastResponse.Refused = map[string]string{s.id: "too long"}
	s.SaveCursor("a")
	m.nextHeartbeat()
	s.Finish()
	m.onWorkDone(s, nil)
	m.ackOffsets(nil)
	m.recordRefusals()
	if len(m.nextHeartbeat().Finished) == 0 {
		t.Error("the refusal of an offset has undone a later finish")
	}

	m.recordRefusals()
	if s.isFinished || s.rejectedSeq == m.sentSeq {
		t.Error("the refusal of a finish was taken for that of an offset")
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
	pause := m.unlessRenewed(m.pause)
	m.leaseEnd++
	pause()
	if !s.IsMine() {
		t.Error("the work was stopped")
	}
}
