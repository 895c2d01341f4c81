// Package program is what the Go client programs share: arguments in, commands in, events out
// (../README.md).
package program

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"os"
	"runtime/debug"
	"sort"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// CallTimeout bounds a commit or a fetch.
const CallTimeout = 10 * time.Second

// Fields are those of one event.
type Fields map[string]any

// Offsets are by topic and partition.
type Offsets map[string]map[int32]int64

// Member is what a library's program does on command.
type Member interface {
	Commit(offsets Offsets) error
	Fetch(partitions map[string][]int32) (Offsets, error)
	Identity() Fields // member_id and generation
	Leave()
	Code(err error) any // Kafka's error code, or nil
}

// Subscriber is a Member that can change its subscription.
type Subscriber interface {
	Subscribe(topics []string)
}

var (
	output          sync.Mutex
	owned           = map[string]bool{} // guarded by output
	Polls, records  atomic.Int64
	describeFailure = func(error) any { return nil }
)

// Emit writes one event.
func Emit(event string, more Fields) {
	output.Lock()
	defer output.Unlock()
	line := Fields{"event": event, "wall_ms": time.Now().UnixMilli()}
	for name, value := range more {
		line[name] = value
	}
	text, err := json.Marshal(line)
	if err != nil {
		panic(err)
	}
	os.Stdout.Write(append(text, '\n'))
}

// BeSlow waits for as long as the application is slow in this place: assign, revoke or poll.
func BeSlow(place string) {
	prefix, given := Arguments()["slow_files"]
	path := prefix + "." + place
	if !given || !exists(path) {
		return
	}
	Emit("slow", Fields{"place": place})
	for exists(path) {
		time.Sleep(100 * time.Millisecond)
	}
	Emit("slow-over", Fields{"place": place})
}

// Report stands for a rebalance listener, whose event is assigned, revoked or lost. The application
// has the partitions from the start of one call to the end of the other.
func Report(event string, partitions map[string][]int32, identity Fields) {
	count := 0
	for _, numbers := range partitions {
		count += len(numbers)
	}
	if event != "assigned" && count > 0 {
		BeSlow("revoke")
	}
	emitChange(event, partitions, identity)
	if event == "assigned" && count > 0 {
		BeSlow("assign")
	}
}

// emitChange emits assigned, revoked or lost, and keeps the set of owned partitions.
func emitChange(event string, partitions map[string][]int32, identity Fields) {
	names := []string{}
	output.Lock()
	for topic, numbers := range partitions {
		for _, partition := range numbers {
			name := Name(topic, partition)
			names = append(names, name)
			if event == "assigned" {
				owned[name] = true
			} else {
				delete(owned, name)
			}
		}
	}
	output.Unlock()
	sort.Strings(names)
	more := Fields{"partitions": names}
	for name, value := range identity {
		more[name] = value
	}
	Emit(event, more)
}

// ReportRecord emits a record that the application has got.
func ReportRecord(topic string, partition int32, offset int64, value []byte) {
	records.Add(1)
	Emit("read", Fields{"partition": Name(topic, partition), "offset": offset, "value": string(value)})
	if !isBusy() {
		return
	}
	Emit("busy", Fields{"partition": Name(topic, partition)})
	for isBusy() {
		time.Sleep(100 * time.Millisecond)
	}
}

func isBusy() bool {
	return exists(Arguments()["busy_file"])
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// ReportError emits an error that reached the application outside of a command.
func ReportError(err error) {
	Emit("error", failure(err))
}

func failure(err error) Fields {
	return Fields{"code": describeFailure(err), "text": err.Error()}
}

// Name is how a partition is written.
func Name(topic string, partition int32) string {
	return fmt.Sprintf("%s:%d", topic, partition)
}

func place(word string) (string, int32) {
	colon := strings.LastIndexByte(word, ':')
	partition, _ := strconv.Atoi(word[colon+1:])
	return word[:colon], int32(partition)
}

// Arguments are the name=value words of the command line.
func Arguments() map[string]string {
	args := map[string]string{}
	for _, word := range os.Args[1:] {
		name, value, _ := strings.Cut(word, "=")
		args[name] = value
	}
	return args
}

// TLS is the configuration that the arguments ask for, or nil.
func TLS(args map[string]string) *tls.Config {
	if args["ca"] == "" {
		return nil
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	authority, err := os.ReadFile(args["ca"])
	if err != nil {
		panic(err)
	}
	config.RootCAs.AppendCertsFromPEM(authority)
	if file := args["certificate"]; file != "" {
		own, err := tls.LoadX509KeyPair(file, file)
		if err != nil {
			panic(err)
		}
		config.Certificates = []tls.Certificate{own}
	}
	return config
}

// Milliseconds parses a duration argument.
func Milliseconds(text string) time.Duration {
	value, _ := strconv.Atoi(text)
	return time.Duration(value) * time.Millisecond
}

// Version is the release of a module that the program was built with.
func Version(module string) string {
	info, _ := debug.ReadBuildInfo()
	for _, dependency := range info.Deps {
		if dependency.Path == module {
			return dependency.Version
		}
	}
	return "unknown"
}

func commit(member Member, words []string) (Fields, error) {
	requested, offsets := map[string]int64{}, Offsets{}
	for _, word := range words {
		where, value, _ := strings.Cut(word, "=")
		topic, partition := place(where)
		offset, _ := strconv.ParseInt(value, 10, 64)
		requested[where] = offset
		if offsets[topic] == nil {
			offsets[topic] = map[int32]int64{}
		}
		offsets[topic][partition] = offset
	}
	err := member.Commit(offsets)
	result := member.Identity()
	result["offsets"] = requested
	return result, err
}

func fetch(member Member, words []string) (Fields, error) {
	wanted := map[string][]int32{}
	for _, word := range words {
		topic, partition := place(word)
		wanted[topic] = append(wanted[topic], partition)
	}
	offsets, err := member.Fetch(wanted)
	if err != nil {
		return Fields{}, err
	}
	found := map[string]int64{}
	for topic, partitions := range offsets {
		for partition, offset := range partitions {
			found[Name(topic, partition)] = offset
		}
	}
	return Fields{"offsets": found}, nil
}

func status(member Member) Fields {
	names := []string{}
	output.Lock()
	for name := range owned {
		names = append(names, name)
	}
	output.Unlock()
	sort.Strings(names)
	result := member.Identity()
	result["polls"], result["records"], result["owned"] = Polls.Load(), records.Load(), names
	return result
}

func execute(member Member, line string) {
	words := strings.Fields(line)
	if words[0] == "leave" {
		member.Leave()
		Emit("left", nil)
		os.Exit(0)
	}
	if words[0] == "subscribe" {
		member.(Subscriber).Subscribe(words[1:])
		return
	}
	var result Fields
	var err error
	switch words[0] {
	case "commit":
		result, err = commit(member, words[2:])
	case "fetch":
		result, err = fetch(member, words[2:])
	case "status":
		result = status(member)
	}
	result["id"], _ = strconv.Atoi(words[1])
	if err != nil {
		result["error"] = failure(err)
	}
	Emit(map[string]string{"commit": "committed", "fetch": "fetched", "status": "status"}[words[0]], result)
}

// Run tells which library it is and carries out commands until the program is instructed to leave.
func Run(member Member, library string) {
	describeFailure = member.Code
	Emit("ready", Fields{"library": library})
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		execute(member, lines.Text())
	}
}
