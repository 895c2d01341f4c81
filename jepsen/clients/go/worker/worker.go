// Package worker is what the Go programs share: the exchange with the harness, and the application.
// That pretends to process the partitions that it owns, and commits its positions (README.md).
package worker

import (
	"bufio"
	"encoding/json"
	"fmt"
	"math/rand"
	"os"
	"runtime/debug"
	"sort"
	"strconv"
	"strings"
	"sync"
	"time"
)

// unknown is the position of a partition whose committed offset is not known yet.
const unknown = -1

// NoLeaderEpoch is the leader epoch of every commit.
const NoLeaderEpoch = -1

// Fields are what an event carries beside its name.
type Fields map[string]any

// Row is one partition of a commit or a fetch, as the history has it: topic, partition, offset,
// leader epoch, metadata, and for a fetch the error.
type Row []any

// TopicPartition names one partition.
type TopicPartition struct {
	Topic     string
	Partition int32
}

// Commit is the offset to commit for one partition. Its metadata is unique in the run.
type Commit struct {
	TopicPartition
	Offset   int64
	Metadata string
}

// Library is the client under test.
type Library interface {
	// Commit calls invoke with the request's member id and generation just before it is sent. If
	// it never calls invoke, its result is ignored.
	Commit(commits []Commit, invoke func(member string, generation int32)) Result
	// Fetch returns what is committed.
	Fetch(partitions []TopicPartition) Result
	Close()
}

// Result is how a call ended. Error is nil, Kafka's code, "timeout" or "exception".
type Result struct {
	Error any
	Rows  []Row
	Text  string
}

// Worker is the application.
type Worker struct {
	Args    map[string]string
	Name    string
	library Library
	closing chan struct{}
	acks    sync.Map // number -> chan struct{}

	outputMutex sync.Mutex // guards standard output and lastAck
	lastAck     int

	stateMutex sync.Mutex               // guards the fields below
	positions  map[TopicPartition]int64 // the next offset of each owned partition
	lastNumber int                      // makes operations and metadata unique
	rng        *rand.Rand
}

// New reads the arguments, name=value each.
func New() *Worker {
	args := map[string]string{}
	for _, word := range os.Args[1:] {
		name, value, _ := strings.Cut(word, "=")
		args[name] = value
	}
	w := &Worker{
		Args:      args,
		Name:      args["clients"],
		positions: map[TopicPartition]int64{},
		closing:   make(chan struct{}),
	}
	w.rng = rand.New(rand.NewSource(int64(w.Int("seed"))))
	return w
}

// Int is a numeric argument.
func (w *Worker) Int(name string) int {
	value, _ := strconv.Atoi(w.Args[name])
	return value
}

// Milliseconds is an argument that is a time.
func (w *Worker) Milliseconds(name string) time.Duration {
	return time.Duration(w.Int(name)) * time.Millisecond
}

// Version is that of a library, by the path of its module.
func Version(path string) string {
	info, _ := debug.ReadBuildInfo()
	for _, module := range info.Deps {
		if module.Path == path {
			return module.Version
		}
	}
	return "unknown"
}

// Report sends an event to the harness and continues.
func (w *Worker) Report(event string, fields Fields) {
	w.outputMutex.Lock()
	defer w.outputMutex.Unlock()
	w.write(event, fields)
}

// ReportAndWait returns when the event is in the history.
func (w *Worker) ReportAndWait(event string, fields Fields) {
	acked := make(chan struct{})
	w.outputMutex.Lock()
	w.lastAck++
	fields["ack"] = w.lastAck
	w.acks.Store(w.lastAck, acked)
	w.write(event, fields)
	w.outputMutex.Unlock()
	<-acked
}

func (w *Worker) write(event string, fields Fields) {
	fields["event"], fields["who"] = event, w.Name
	text, err := json.Marshal(fields)
	if err != nil {
		panic(err)
	}
	os.Stdout.Write(append(text, '\n'))
}

// Flatten turns partition numbers by topic into one list.
func Flatten(byTopic map[string][]int32) []TopicPartition {
	partitions := []TopicPartition{}
	for topic, ofTopic := range byTopic {
		for _, number := range ofTopic {
			partitions = append(partitions, TopicPartition{Topic: topic, Partition: number})
		}
	}
	return partitions
}

// groupByTopic returns [[topic, [number...]]...], the history's form of an assignment.
func groupByTopic(partitions []TopicPartition) [][]any {
	byTopic := map[string][]int32{}
	for _, partition := range partitions {
		byTopic[partition.Topic] = append(byTopic[partition.Topic], partition.Partition)
	}
	rows := [][]any{}
	for topic, found := range byTopic {
		sort.Slice(found, func(i, j int) bool { return found[i] < found[j] })
		rows = append(rows, []any{topic, found})
	}
	sort.Slice(rows, func(i, j int) bool { return rows[i][0].(string) < rows[j][0].(string) })
	return rows
}

func rebalanceFields(partitions []TopicPartition, member string, generation int32) Fields {
	return Fields{"parts": groupByTopic(partitions), "member": member, "gen": generation}
}

// Assigned takes partitions over. The next round fetches their positions.
func (w *Worker) Assigned(partitions []TopicPartition, member string, generation int32) {
	w.stateMutex.Lock()
	defer w.stateMutex.Unlock()
	w.ReportAndWait("assigned", rebalanceFields(partitions, member, generation))
	for _, partition := range partitions {
		w.positions[partition] = unknown
	}
}

// fetchPositions resumes at the committed offsets. After a failure, the next round tries again.
func (w *Worker) fetchPositions(partitions []TopicPartition) {
	op := w.reportInvoke("fetch", Fields{"parts": pairs(partitions)})
	result := w.library.Fetch(partitions)
	w.reportDone(op, result)
	for _, row := range result.Rows {
		topic, number, offset := row[0].(string), row[1].(int32), row[2].(int64)
		w.positions[TopicPartition{topic, number}] = max(offset, 0)
	}
}

func pairs(partitions []TopicPartition) [][]any {
	rows := [][]any{}
	for _, partition := range partitions {
		rows = append(rows, []any{partition.Topic, partition.Partition})
	}
	return rows
}

// Revoked gives partitions back, after what was processed of them is committed.
func (w *Worker) Revoked(partitions []TopicPartition, member string, generation int32) {
	w.stateMutex.Lock()
	defer w.stateMutex.Unlock()
	w.commit(w.withPosition(partitions))
	w.forget("revoked", partitions, member, generation)
}

// Lost reports that partitions belong to somebody else.
func (w *Worker) Lost(partitions []TopicPartition, member string, generation int32) {
	w.stateMutex.Lock()
	defer w.stateMutex.Unlock()
	w.forget("lost", partitions, member, generation)
}

func (w *Worker) forget(event string, partitions []TopicPartition, member string, generation int32) {
	for _, partition := range partitions {
		delete(w.positions, partition)
	}
	w.ReportAndWait(event, rebalanceFields(partitions, member, generation))
}

// withPosition returns those partitions that are owned, and whose position has been fetched.
func (w *Worker) withPosition(partitions []TopicPartition) []TopicPartition {
	found := []TopicPartition{}
	for _, partition := range partitions {
		if position, isOwned := w.positions[partition]; isOwned && position != unknown {
			found = append(found, partition)
		}
	}
	return found
}

// work processes some records of every partition that is owned, and commits.
func (w *Worker) work() {
	w.stateMutex.Lock()
	defer w.stateMutex.Unlock()
	unfetched, all := []TopicPartition{}, []TopicPartition{}
	for partition, position := range w.positions {
		all = append(all, partition)
		if position == unknown {
			unfetched = append(unfetched, partition)
		}
	}
	if len(unfetched) > 0 {
		w.fetchPositions(unfetched)
	}
	partitions := w.withPosition(all)
	sort.Slice(partitions, func(i, j int) bool {
		a, b := partitions[i], partitions[j]
		if a.Topic != b.Topic {
			return a.Topic < b.Topic
		}
		return a.Partition < b.Partition
	})
	done := [][]any{}
	for _, partition := range partitions {
		w.positions[partition] += int64(1 + w.rng.Intn(5))
		done = append(done, []any{partition.Topic, partition.Partition, w.positions[partition]})
	}
	if len(done) > 0 {
		w.ReportAndWait("processed", Fields{"rows": done})
		w.commit(partitions)
	}
}

func (w *Worker) commit(partitions []TopicPartition) {
	if len(partitions) == 0 {
		return
	}
	commits := []Commit{}
	rows := []Row{}
	for _, partition := range partitions {
		w.lastNumber++
		metadata := fmt.Sprintf("%s/%d;", w.Name, w.lastNumber)
		offset := w.positions[partition]
		commits = append(commits, Commit{partition, offset, metadata})
		rows = append(rows, Row{partition.Topic, partition.Partition, offset, NoLeaderEpoch, metadata})
	}
	// The library may send the request several times, or never. The history gets one operation
	// at most.
	op := 0
	result := w.library.Commit(commits, func(member string, generation int32) {
		if op == 0 {
			op = w.reportInvoke("commit", Fields{"parts": rows, "member": member, "gen": generation})
		}
	})
	if op != 0 {
		w.reportDone(op, result)
	}
}

func (w *Worker) reportInvoke(f string, fields Fields) int {
	w.lastNumber++
	fields["op"], fields["f"] = w.lastNumber, f
	w.ReportAndWait("invoke", fields)
	return fields["op"].(int)
}

func (w *Worker) reportDone(op int, result Result) {
	fields := Fields{"op": op, "error": result.Error, "parts": result.Rows, "text": result.Text}
	w.Report("done", fields)
}

// Start sets the library. Call it before the library can call back.
func (w *Worker) Start(library Library) {
	w.library = library
}

// Run follows the harness's commands until its input ends, or it says close. The version is that
// of the library.
func (w *Worker) Run(version string) {
	w.Report("ready", Fields{"library": version})
	go w.workUntilClosed()
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		words := strings.Fields(lines.Text())
		if words[0] == "ack" {
			number, _ := strconv.Atoi(words[1])
			if acked, isAwaited := w.acks.LoadAndDelete(number); isAwaited {
				close(acked.(chan struct{}))
			}
		} else {
			// Closing reports events, whose acknowledgements this loop has to read.
			go w.close()
		}
	}
}

func (w *Worker) workUntilClosed() {
	for {
		select {
		case <-w.closing:
			return
		case <-time.After(w.Milliseconds("pace_ms")):
			w.work()
		}
	}
}

func (w *Worker) close() {
	close(w.closing)
	w.library.Close()
	w.Report("closed", Fields{})
	os.Exit(0)
}
