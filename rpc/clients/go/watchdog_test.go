package roster

// The watchdog of these tests is the test program, in which a variable selects what the init
// function of another package does.

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

const (
	initVariable   = "TEST_INIT"
	lockVariable   = "TEST_LOCK"
	victimVariable = "TEST_VICTIM"
)

// A package's variables are initialized before its init functions run.
var _ = runOtherInit()

func runOtherInit() bool {
	switch os.Getenv(initVariable) {
	case "print":
		fmt.Print("ready\n\x00a line without an end")
	case "print and fail":
		fmt.Print("ready\n\x00\nnot roster-watchdog ready\n")
		os.Exit(3)
	case "lock":
		takeLock(os.Getenv(lockVariable))
	case "add an argument":
		os.Args = append(os.Args, "-test.run=^$") // If it reaches main, that runs no tests.
	}
	return true
}

func takeLock(path string) (release func()) {
	fd, _ := syscall.Open(path, syscall.O_CREAT|syscall.O_RDWR|syscall.O_CLOEXEC, 0o600)
	syscall.Flock(fd, syscall.LOCK_EX)
	return func() { syscall.Close(fd) }
}

// loggedLines is a log that passes each line on.
type loggedLines chan string

func (l loggedLines) Write(line []byte) (int, error) {
	l <- string(line)
	return len(line), nil
}

// startingWorker is a worker whose node never lets it join.
type startingWorker struct {
	*Worker
	log    loggedLines
	stop   context.CancelFunc
	result chan error
}

func startWithInit(t *testing.T, behavior string) startingWorker {
	t.Setenv(initVariable, behavior)
	w := startingWorker{log: make(loggedLines, maxQueuedLines), result: make(chan error, 1)}
	logger := slog.New(slog.NewTextHandler(w.log, nil))
	client, _ := NewClient(Config{Nodes: []string{"127.0.0.1:" + startRecordingNode(t).port},
		Logger: logger})
	w.Worker = &Worker{Client: client, Group: "g", Topics: []string{"t"}}

	var ctx context.Context
	ctx, w.stop = context.WithCancel(context.Background())
	t.Cleanup(w.stop)
	go func() { w.result <- w.Run(ctx) }()
	return w
}

// awaitStart returns nil when the watchdog has greeted, or else the error of Run.
func (w startingWorker) awaitStart() error {
	for w.current.Load() == nil {
		select {
		case err := <-w.result:
			return err
		case <-time.After(10 * time.Millisecond):
		}
	}
	w.stop()
	return <-w.result
}

func TestTheWatchdogStartsAfterAnInitThatPrintsOrChangesTheArguments(t *testing.T) {
	for _, behavior := range []string{"print", "add an argument"} {
		if err := startWithInit(t, behavior).awaitStart(); err != nil {
			t.Errorf("%s: %v", behavior, err)
		}
	}
}

func TestOtherOutputIsNoGreetingAndTheErrorNamesInit(t *testing.T) {
	err := startWithInit(t, "print and fail").awaitStart()
	if text := fmt.Sprint(err); !strings.Contains(text, "status 3") || !strings.Contains(text, "init") {
		t.Error(err)
	}
}

func TestAWorkerWarnsOfABlockedInitAndKeepsWaiting(t *testing.T) {
	t.Setenv(lockVariable, t.TempDir()+"/lock")
	release := takeLock(os.Getenv(lockVariable))
	stopped, patient := startWithInit(t, "lock"), startWithInit(t, "lock")
	for _, w := range []startingWorker{stopped, patient} {
		if line := <-w.log; !strings.Contains(line, "WARN") || !strings.Contains(line, "init") {
			t.Error(line)
		}
	}

	stopped.stop()
	if err := <-stopped.result; err != nil {
		t.Error(err)
	}
	release()
	if err := patient.awaitStart(); err != nil {
		t.Error(err)
	}
}

func TestTheLineAfterAKillNamesTheCauseAndTheOption(t *testing.T) {
	if os.Getenv(victimVariable) != "" {
		var k watchdog
		k.start(context.Background(), "/?", new(Credentials), slog.Default())
		k.update(watchdogMessage{KillAt: now(), Shards: "t/a"})
		time.Sleep(time.Hour)
	}

	victim := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	victim.Env = append(os.Environ(), victimVariable+"=1")
	output, _ := victim.CombinedOutput()
	for _, part := range []string{"killed the worker", "t/a", "debugger", "Worker.SessionTimeout"} {
		if !strings.Contains(string(output), part) {
			t.Errorf("%q lacks %q", output, part)
		}
	}
}
