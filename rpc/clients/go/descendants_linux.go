package roster

// After a crash, the worker's descendants have another parent, and they may have their own process
// group and environment. They are therefore tagged with a soft RLIMIT_RSS: Linux does not enforce
// that limit (getrlimit(2)), and preserves it across fork and exec.
// Python uses another limit, so that its tag stays on a child that runs this library.

import (
	"bytes"
	"fmt"
	"math"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const (
	rlimitRSS        = 5
	pidBits          = 22 // proc(5), pid_max
	exitPollInterval = 2 * time.Millisecond
)

// descendants are the processes that a worker has started, and that are to end with it. That
// excludes a daemon, which has its own session, and another worker, which has its own tag.
type descendants struct {
	Worker  int
	Session string
	Tag     uint64 // 0 if they cannot be found
}

// tagDescendants tags the processes that this one starts from now on. All workers of a process get
// the same tag.
func tagDescendants() descendants {
	pid := os.Getpid()
	// The /proc of another PID namespace has other numbers.
	if self, _ := os.Readlink("/proc/self"); self != strconv.Itoa(pid) {
		return descendants{}
	}
	// No other process has had this pid at this time.
	stat, _ := statOf(pid)
	tag := 1<<62 | stat.startTime<<pidBits | uint64(pid)
	if syscall.Setrlimit(rlimitRSS, &syscall.Rlimit{Cur: tag, Max: math.MaxUint64}) != nil {
		return descendants{}
	}
	return descendants{Worker: pid, Session: stat.session, Tag: tag}
}

// killAndWait repeats the search, since a process may fork before it is killed.
func (d descendants) killAndWait() {
	for d.kill() > 0 {
		time.Sleep(exitPollInterval)
	}
}

// kill returns how many processes it has signaled. Those of another user do not count.
func (d descendants) kill() (count int) {
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil || !d.contains(pid) {
			continue
		}
		if syscall.Kill(pid, syscall.SIGKILL) == nil {
			count++
		}
	}
	return count
}

func (d descendants) contains(pid int) bool {
	if d.Tag == 0 || pid == d.Worker {
		return false
	}
	stat, isAlive := statOf(pid)
	return isAlive && stat.session == d.Session && stat.rssLimit == d.Tag
}

type processStat struct {
	session   string
	startTime uint64
	// prlimit(2) needs a privilege if the process has changed its user, and gVisor may lack
	// /proc/PID/limits.
	rssLimit uint64
}

func statOf(pid int) (stat processStat, isAlive bool) {
	// The fields of proc(5), counted from the one after the command, which is in parentheses.
	const state, session, threadCount, startTime, rssLimit = 0, 3, 17, 19, 22
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	fields := strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:]))
	if len(fields) <= rssLimit {
		return stat, false
	}
	stat.session = fields[session]
	stat.startTime, _ = strconv.ParseUint(fields[startTime], 10, 64)
	stat.rssLimit, _ = strconv.ParseUint(fields[rssLimit], 10, 64)
	// The state is that of the first thread, which may exit before the others.
	return stat, fields[state] != "Z" || fields[threadCount] != "1"
}
