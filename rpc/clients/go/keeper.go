package roster

// The keeper is a second process. It kills a worker that works beyond its promise, and it deletes
// the member when the worker is gone or has left. It is the worker's own program, which init leads
// away from main.
//
// Each line of its pipe has the time at which to kill (or never), and the nodes.

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

// Timers stand still while the machine sleeps, so the keeper looks at the clock.
const lookTime = 100 * time.Millisecond

const never = time.Duration(1 << 62)

func init() {
	if len(os.Args) == 2 && os.Args[0] == "roster-keeper" {
		keep(os.Args[1])
		os.Exit(0)
	}
}

// keeper is the worker's end of the pipe. The worker ends if its keeper is gone.
type keeper struct {
	pipe        io.WriteCloser
	ended       chan struct{}
	isDismissed atomic.Bool
}

func (k *keeper) start(farewell string) error {
	ready, readyEnd, err := os.Pipe()
	if err != nil {
		return err
	}
	defer ready.Close()
	// This path is there even if a deployment has replaced the file.
	command := exec.Cmd{Path: "/proc/self/exe", Args: []string{"roster-keeper", farewell},
		Stderr: os.Stderr, ExtraFiles: []*os.File{readyEnd},
		SysProcAttr: &syscall.SysProcAttr{Setsid: true}}
	if _, err := os.Stat(command.Path); err != nil {
		command.Path, command.Err = os.Executable()
	}
	if k.pipe, err = command.StdinPipe(); err == nil {
		err = command.Start()
	}
	readyEnd.Close()
	if err != nil {
		return err
	}
	if _, err := ready.Read(make([]byte, 1)); err != nil {
		return fmt.Errorf("it has ended: %v", command.Wait())
	}
	k.ended = make(chan struct{})
	go func() {
		if _ = command.Wait(); !k.isDismissed.Load() {
			time.AfterFunc(20*time.Millisecond, func() { os.Exit(1) }) // A log may block.
			log.Fatal("roster: the keeper is gone, so the worker ends")
		}
		close(k.ended)
	}()
	return nil
}

func (k *keeper) tell(end time.Duration, nodes []string) {
	fmt.Fprintln(k.pipe, int64(end), strings.Join(nodes, ","))
}

func (k *keeper) dismiss(wait time.Duration) {
	k.isDismissed.Store(true)
	k.pipe.Close()
	sleep(k.ended, wait)
}

func keep(farewell string) {
	signal.Ignore(syscall.SIGHUP, syscall.SIGINT, syscall.SIGTERM, syscall.SIGPIPE)
	if err := syscall.SetNonblock(0, true); err != nil {
		log.Fatal("roster: the keeper cannot use its pipe: ", err)
	}
	worker, end, nodes := os.Getppid(), never, ""
	fmt.Fprintln(os.NewFile(3, "ready"))
	for buffer := make([]byte, 1<<20); ; { // It takes all that a pipe holds, so lines stay whole.
		left := end - now() // The clock comes before the pipe, where a later time may wait.
		var pipe syscall.FdSet
		pipe.Bits[0] = 1
		timeout := syscall.NsecToTimeval(int64(within(0, left, lookTime)))
		syscall.Select(1, &pipe, nil, nil, &timeout) // The read tells what has happened.
		n, _ := syscall.Read(0, buffer)
		if n == 0 {
			break
		} else if n > 0 {
			lines := strings.Split(string(buffer[:n-1]), "\n")
			fmt.Sscan(lines[len(lines)-1], &end, &nodes)
		} else if left <= 0 && os.Getppid() == worker {
			end = never
			if worker == 1 || syscall.Kill(worker, syscall.SIGKILL) != nil {
				return // Nobody in a container can kill its first process. It ends when we do.
			}
			log.Print("roster: the worker was killed, since it worked beyond its promise")
		}
	}
	if nodes == "" {
		return
	}
	client := NewClient(strings.Split(nodes, ",")...)
	if err := client.Call(context.Background(), "DELETE", farewell, nil, nil); err != nil {
		log.Print("roster: could not leave, so the shards wait for the session's end: ", err)
	}
}
