package roster

// The keeper is a second process. It kills a worker that works beyond its promise, and it tells the
// cluster when the worker is gone. It is the worker's own program, which init leads away from main.
//
// It reads lines from a pipe: the time at which to kill (0: never), then the nodes.

import (
	"bufio"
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

const (
	keeperName = "roster-keeper"
	// Timers stand still while the machine sleeps, so the keeper looks at the clock.
	lookTime = 100 * time.Millisecond
	// A log that nobody reads delays the end of a worker no longer than this.
	logTime = 20 * time.Millisecond
)

func init() {
	if len(os.Args) == 2 && os.Args[0] == keeperName {
		keep(os.Getppid(), os.Args[1])
		os.Exit(0)
	}
}

// keeper is the worker's end of the pipe.
type keeper struct {
	client      *Client
	process     *os.Process
	pipe        io.Writer
	lastOrder   string
	isDismissed atomic.Bool
}

func startKeeper(client *Client, farewell string) (*keeper, error) {
	program := "/proc/self/exe" // It is there even if a deployment has replaced the file.
	if _, err := os.Stat(program); err != nil {
		if program, err = os.Executable(); err != nil {
			return nil, err
		}
	}
	ready, readyEnd, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer ready.Close()
	command := exec.Cmd{Path: program, Args: []string{keeperName, farewell}, Stderr: os.Stderr,
		ExtraFiles: []*os.File{readyEnd}, SysProcAttr: &syscall.SysProcAttr{Setsid: true}}
	pipe, err := command.StdinPipe()
	if err == nil {
		err = command.Start()
	}
	readyEnd.Close()
	if err != nil {
		return nil, err
	}
	if _, err := ready.Read(make([]byte, 1)); err != nil {
		return nil, fmt.Errorf("it has ended: %v", command.Wait())
	}
	k := &keeper{client: client, process: command.Process, pipe: pipe}
	go func() {
		if _ = command.Wait(); !k.isDismissed.Load() {
			time.AfterFunc(logTime, func() { os.Exit(1) })
			log.Fatal("roster: the keeper is gone, so the worker ends")
		}
	}()
	k.killAt(0)
	return k, nil
}

func (k *keeper) killAt(end time.Duration) {
	if order := fmt.Sprintln(int64(end), strings.Join(k.client.order(), ",")); order != k.lastOrder {
		k.lastOrder = order
		_, _ = io.WriteString(k.pipe, order) // If the keeper is gone, the worker ends anyway.
	}
}

func (k *keeper) dismiss() {
	k.isDismissed.Store(true)
	_ = k.process.Kill()
}

func keep(worker int, farewell string) {
	signal.Ignore(syscall.SIGHUP, syscall.SIGINT, syscall.SIGTERM, syscall.SIGPIPE)
	if err := syscall.SetNonblock(0, true); err != nil {
		log.Fatal("roster: the keeper cannot use its pipe: ", err)
	}
	fmt.Fprintln(os.NewFile(3, "ready"))
	o := &orders{pipe: os.NewFile(0, "orders"), worker: worker}
	var nodes string
	for lines := bufio.NewReader(o); ; {
		if _, err := fmt.Fscanln(lines, &o.end, &nodes); err == io.EOF {
			break
		} else if err != nil {
			log.Fatal("roster: the keeper cannot read its order: ", err)
		}
	}
	if nodes == "" {
		return
	}
	client := NewClient(strings.Split(nodes, ",")...)
	if err := client.Call(context.Background(), "DELETE", farewell, nil, nil); err != nil {
		log.Print("roster: the shards of the dead worker wait for the session's end: ", err)
	}
}

// orders is the keeper's end of the pipe.
type orders struct {
	pipe   *os.File
	worker int
	end    time.Duration
}

// Read waits for the next order, and kills the worker if its time comes first.
func (o *orders) Read(buffer []byte) (int, error) {
	for {
		var nextLook time.Time
		if left := o.end - now(); left > 0 {
			nextLook = time.Now().Add(shorter(left, lookTime))
		} else if o.end != 0 {
			// A later time may wait in the pipe: a read that times out need not have looked.
			if n, _ := syscall.Read(0, buffer); n > 0 {
				return n, nil
			}
			kill(o.worker)
		}
		if err := o.pipe.SetReadDeadline(nextLook); err != nil {
			return 0, err
		}
		if n, err := o.pipe.Read(buffer); !os.IsTimeout(err) {
			return n, err
		}
	}
}

func kill(worker int) {
	if os.Getppid() != worker {
		return
	}
	if worker == 1 || syscall.Kill(worker, syscall.SIGKILL) != nil {
		os.Exit(1) // Nobody in a container can kill its first process. It ends when we do.
	}
	log.Print("roster: the worker was killed, because it still worked when its promise ended")
}
