package roster

// The watchdog is a second process. It kills a worker that runs past its lease, and deletes the
// member when its pipe ends. It is the worker's own program, which init leads away from main.

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

const never = time.Duration(1 << 62)
const ready = 0

func init() {
	if len(os.Args) == 1 && os.Args[0] == "roster-watchdog" {
		watchdogMain(os.Getenv("ROSTER_LEAVE_PATH"))
		os.Exit(0)
	}
}

// watchdogMessage is a line of JSON on the pipe. An omitted field keeps its value.
type watchdogMessage struct {
	KillAt  time.Duration
	Shards  string   // the running ones, for the log
	Nodes   []string `json:",omitempty"`
	Token   string   `json:",omitempty"`
	HasLeft bool     `json:",omitempty"`
}

// watchdog is the worker's end of the pipe.
type watchdog struct {
	pipe     io.WriteCloser
	ended    chan struct{}
	isClosed atomic.Bool
	token    string
}

func (k *watchdog) start(leavePath string, credentials *Credentials) (err error) {
	output, writer := io.Pipe()
	command := exec.Cmd{Path: "/proc/self/exe", Args: []string{"roster-watchdog"},
		Stdout: writer, Stderr: os.Stderr, SysProcAttr: &syscall.SysProcAttr{Setsid: true}}
	command.Env = append(os.Environ(), "ROSTER_LEAVE_PATH="+leavePath) // Arguments are public.
	for name, value := range credentials.variables() {
		command.Env = append(command.Env, name+"="+*value)
	}
	if runtime.GOOS != "linux" {
		command.Path, command.Err = os.Executable()
	}
	if k.pipe, err = command.StdinPipe(); err != nil {
		return err
	}
	go func() { writer.CloseWithError(command.Run()) }()
	if _, err = bufio.NewReader(output).ReadString(ready); err != nil {
		return err
	}
	k.ended = make(chan struct{})
	go func() {
		if io.ReadAll(output); !k.isClosed.Load() {
			time.AfterFunc(20*time.Millisecond, func() { os.Exit(1) }) // A log may block.
			log.Fatal("roster: the watchdog exited; stopping the worker")
		}
		close(k.ended)
	}()
	return nil
}

func (k *watchdog) update(message watchdogMessage) {
	if message.Token == k.token {
		message.Token = ""
	} else {
		k.token = message.Token
	}
	json.NewEncoder(k.pipe).Encode(message) // If the watchdog is gone, the worker ends anyway.
}

func (k *watchdog) close(wait time.Duration) {
	k.isClosed.Store(true)
	k.update(watchdogMessage{KillAt: never, HasLeft: true})
	k.pipe.Close()
	sleep(k.ended, wait)
}

func watchdogMain(leavePath string) {
	signal.Ignore()
	syscall.SetNonblock(0, true)
	worker, last, cause, unread := os.Getppid(), watchdogMessage{KillAt: never}, "crash", ""
	os.Stdout.Write([]byte{ready})
	for buffer := make([]byte, 1<<20); ; {
		left := last.KillAt - now() // Clock first: the pipe may hold a later time.
		var pipe syscall.FdSet
		pipe.Bits[0] = 1
		timeout := syscall.NsecToTimeval(int64(clamp(0, left, 100*time.Millisecond)))
		syscall.Select(1, &pipe, nil, nil, &timeout) // Poll, in case of a suspend.
		if n, _ := syscall.Read(0, buffer); n == 0 {
			break
		} else if n > 0 {
			lines := strings.Split(unread+string(buffer[:n]), "\n")
			unread = lines[len(lines)-1] // Long lines come in parts.
			for _, line := range lines[:len(lines)-1] {
				json.Unmarshal([]byte(line), &last)
			}
		} else if left <= 0 && os.Getppid() == worker {
			last.KillAt, cause = never, "watchdog"
			if worker == 1 || syscall.Kill(worker, syscall.SIGKILL) != nil {
				return // Nobody can kill a container's first process. It ends with us.
			}
			log.Print("roster: killed the worker, whose lease expired during work on ", last.Shards)
		}
	}
	if last.Nodes == nil {
		return // No heartbeat was sent.
	}
	if !last.HasLeft {
		leavePath += "&cause=" + cause
	}
	client := NewClientWithConfig(
		Config{Nodes: last.Nodes, Credentials: Credentials{Token: last.Token}})
	if err := client.Call(context.Background(), "DELETE", leavePath, nil, nil); err != nil {
		log.Print("roster: could not leave: ", err)
	}
}
