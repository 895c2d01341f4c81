// Counter is the program that the conformance suite tests.
//
// It resolves names with the C library. The suite changes /etc/hosts, which Go's own resolver
// caches for five seconds.
//
//go:debug netdns=cgo
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/http/httptest"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"roster"
)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func step(shard roster.Shard) {
	offset := shard.Position().Offset + 1
	fmt.Println(shard.ID(), shard.OwnerEpoch(), offset)
	must(shard.Save(roster.Position{Offset: offset}))
	time.Sleep(10 * time.Millisecond)
}

var worker roster.Worker

func hang(ctx context.Context, shard roster.Shard) error {
	if shard.Name() == "erin" {
		stepOnce := func(_ context.Context, held roster.Shard) error {
			step(held)
			return nil
		}
		must(worker.Hold(ctx, shard.ID(), shard.OwnerEpoch(), stepOnce))
	} else if shard.Name() != "carol" && shard.Position().Offset == 0 {
		step(shard)
		switch shard.Name() {
		case "dave":
			return errors.New("this step fails")
		case "bob":
			shard.Sleep(ctx, time.Hour)
		}
		shard.ReportLag(7)
	}
	awaitResume()
	return nil
}

func awaitResume() {
	for {
		if _, err := os.Stat(os.Getenv("SCENARIO") + "/resume"); err == nil {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
}

func finishAfterStop(_ context.Context, shard roster.Shard) error {
	for shard.IsMine() {
		step(shard)
	}
	must(os.WriteFile(os.Getenv("SCENARIO")+"/"+shard.Name()+".stopped", nil, 0o600))
	awaitResume()
	step(shard)
	shard.Finish()
	return nil
}

func finishBeforeStop(_ context.Context, shard roster.Shard) error {
	step(shard)
	shard.Finish()
	must(os.WriteFile(os.Getenv("SCENARIO")+"/"+shard.Name()+".stopped", nil, 0o600))
	awaitResume()
	return nil
}

func work(ctx context.Context, shard roster.Shard) error {
	mode := os.Args[5]
	isStubborn := slices.Contains([]string{"stubborn", "blocking", "reserving", "clinging"}, mode)
	isSlow := mode == "slow" || mode == "holding" || mode == "serving"
	if mode == "probed" && shard.Name() != "alice" {
		must(shard.Save(shard.Position()))
		switch shard.Name() {
		case "aborted":
			shard.Sleep(ctx, time.Hour)
			fallthrough
		case "broken":
			return errors.New("this work fails")
		case "idle":
			shard.Sleep(ctx, time.Hour)
		}
		return nil
	}
	if mode == "hanging" {
		if err := hang(ctx, shard); err != nil {
			return err
		}
	}
	for ctx.Err() == nil || isStubborn {
		step(shard)
		if offset := shard.Position().Offset; mode == "failing" && offset < 3 {
			return fmt.Errorf("step %d fails", offset)
		} else if mode == "failing" && offset == 3 {
			return nil
		}
		if mode == "finish" && shard.Name() == "0" {
			shard.Finish()
			break
		}
	}
	for i := 0; isSlow && i < 20; i++ {
		step(shard)
	}
	return nil
}

func linger(_ context.Context, shard roster.Shard) error {
	for shard.IsMine() {
		step(shard)
	}
	awaitResume()
	return nil
}

func runTool(_ context.Context, shard roster.Shard) error {
	step(shard)
	tool := exec.Command(os.Getenv("SCENARIO")+"/tool", shard.Name())
	tool.Env = []string{}
	return tool.Run()
}

func markExpired(ids []string) {
	for _, id := range ids {
		_, name, _ := strings.Cut(id, "/")
		must(os.WriteFile(os.Getenv("SCENARIO")+"/"+name+".expired", nil, 0o600))
	}
}

func startHolding(topic string) {
	for _, name := range []string{"alice", "bob", "carol", "dave"} {
		go func(id string) {
			for {
				if worker.Hold(context.Background(), id, roster.AnyOwnerEpoch, work) != nil {
					time.Sleep(10 * time.Millisecond)
				}
			}
		}(topic + "/" + name)
	}
}

func cleanUp(ctx context.Context, shard roster.Shard) error {
	for shard.IsMine() {
		shard.Sleep(ctx, time.Hour)
	}
	file := fmt.Sprintf("%s/%s.%d.cleaned", os.Getenv("SCENARIO"), shard.Name(), shard.OwnerEpoch())
	return os.WriteFile(file, fmt.Append(nil, shard.Position().Offset), 0o600)
}

func failOnRequest(ctx context.Context, shard roster.Shard) error {
	if shard.Name() == "carol" {
		must(shard.Save(shard.Position()))
	} else {
		step(shard)
	}
	for shard.Sleep(ctx, 10*time.Millisecond) == nil {
		if os.Remove(os.Getenv("SCENARIO")+"/"+shard.Name()+".fail") == nil {
			return errors.New("this work fails")
		}
	}
	return nil
}

func readStream(_ context.Context, shard roster.Shard) error {
	start := "oldest"
	if cursor := shard.Cursor(); cursor != "" {
		start = "cursor " + cursor
	} else if at := shard.StartTimestamp(); !at.IsZero() {
		start = fmt.Sprint("time ", at.UnixMilli())
	}
	prefix := os.Getenv("SCENARIO") + "/" + shard.Name()
	must(os.WriteFile(fmt.Sprintf("%s.%d.start", prefix, shard.OwnerEpoch()), []byte(start), 0o600))
	if shard.Name() == "bob" {
		shard.ReportTimeLag(0)
	} else {
		shard.ReportTimeLag(68 * time.Second)
	}
	for shard.IsMine() {
		offset := shard.Position().Offset + 1
		fmt.Println(shard.ID(), shard.OwnerEpoch(), offset)
		must(shard.SaveCursor(fmt.Sprintf("%056d", offset)))
		if _, err := os.Stat(prefix + ".end"); err == nil {
			shard.Finish()
			break
		}
		time.Sleep(10 * time.Millisecond)
	}
	return nil
}

func noteText(_ context.Context, shard roster.Shard) error {
	if shard.Position().Offset == 0 {
		step(shard)
	}
	text, err := os.ReadFile(os.Getenv("SCENARIO") + "/text")
	must(err)
	if saved := shard.Position(); string(text) != saved.Text {
		must(shard.Save(roster.Position{Offset: saved.Offset, Text: string(text)}))
	}
	return nil
}

func listStream(context.Context) ([]roster.ShardSpec, error) {
	text, err := os.ReadFile(os.Getenv("SCENARIO") + "/listing")
	var specs []roster.ShardSpec
	for _, line := range strings.Split(string(text), "\n") {
		if names := strings.Fields(line); len(names) > 0 {
			specs = append(specs, roster.StreamShard(names[0], names[1:]...))
		}
	}
	return specs, err
}

func prepare(_ context.Context, shard roster.IncomingShard) error {
	marker := os.Getenv("SCENARIO") + "/" + shard.Name + ".preparing"
	err := os.WriteFile(marker, fmt.Append(nil, shard.Offset, " ", shard.OwnerAddress), 0o600)
	for ; err == nil; _, err = os.Stat(marker) {
		time.Sleep(10 * time.Millisecond)
	}
	return nil
}

func noteCall(call string, shard roster.IncomingShard) {
	journal, err := os.OpenFile(os.Getenv("SCENARIO")+"/copies", os.O_WRONLY|os.O_APPEND, 0)
	must(err)
	_, err = fmt.Fprintln(journal, call, shard.Name)
	must(errors.Join(err, journal.Close()))
}

func loadCopy(_ context.Context, shard roster.IncomingShard) error {
	isSet := func(name string) bool {
		_, err := os.Stat(os.Getenv("SCENARIO") + "/" + name)
		return err == nil
	}
	noteCall("prepare", shard)
	if isSet("hang") {
		noteCall("hanging", shard)
	}
	for isSet("hang") {
		time.Sleep(10 * time.Millisecond)
	}
	if isSet("fail") {
		return errors.New("this load fails")
	}
	noteCall("loaded", shard)
	return nil
}

// setRequirements is for tests/integration/libraries/test_standbys.py.
func setRequirements(ctx context.Context, client *roster.Client, topic string) {
	syncTo := func(topic string, specs ...roster.ShardSpec) {
		list := func(context.Context) ([]roster.ShardSpec, error) { return specs, nil }
		_, err := client.SyncShards(ctx, topic, list)
		must(err)
	}
	gpu := []string{"gpu"}
	must(client.CreateShardsRequiring(ctx, "other", gpu, "made"))
	child := roster.StreamShard("child", "parent")
	child.Requires = gpu
	syncTo("stream", roster.StreamShard("parent"), child)
	syncTo(topic, []roster.ShardSpec{
		{Name: "plain"},
		{Name: "kept"},
		{Name: "cleared", Requires: []string{}},
		{Name: "acme", Requires: gpu},
	}...)
}

func discard(shard roster.IncomingShard) {
	must(os.WriteFile(os.Getenv("SCENARIO")+"/"+shard.Name+".discarded", nil, 0o600))
}

func serveProbes(folder string) {
	names := map[bool]string{true: "/ready", false: "/unready"}
	for ; ; time.Sleep(10 * time.Millisecond) {
		if _, err := os.Stat(folder + "/probe"); err == nil {
			must(os.Rename(folder+"/probe", folder+names[worker.Status().Ready]))
		}
	}
}

func serveMetrics(folder string) {
	for ; ; time.Sleep(10 * time.Millisecond) {
		if _, err := os.Stat(folder + "/scrape"); err == nil {
			response := httptest.NewRecorder()
			worker.HealthHandler().ServeHTTP(response, httptest.NewRequest("GET", "/metrics", nil))
			must(os.WriteFile(folder+"/scrape", response.Body.Bytes(), 0o600))
			must(os.Rename(folder+"/scrape", folder+"/metrics"))
		}
	}
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	session, err := strconv.Atoi(os.Args[4])
	must(err)
	client, err := roster.NewClient(roster.Config{Nodes: strings.Split(os.Args[1], ",")})
	must(err)
	worker = roster.Worker{
		Client:         client,
		Group:          os.Args[2],
		Topics:         []string{os.Args[3]},
		Work:           work,
		SessionTimeout: time.Duration(session) * time.Millisecond,
	}
	switch os.Args[5] {
	case "drain":
		worker.DrainTimeout = 5 * time.Minute
	case "deadline":
		worker.DrainTimeout = 500 * time.Millisecond
	case "probed":
		go serveProbes(os.Getenv("SCENARIO"))
	case "flaky":
		worker.Work = failOnRequest
		go serveMetrics(os.Getenv("SCENARIO"))
	case "careless":
		worker.Work = finishAfterStop
	case "early":
		worker.Work = finishBeforeStop
	case "noting":
		worker.Work = noteText
	case "stream":
		worker.Work = readStream
	case "listing":
		worker.Work = readStream
		worker.SyncShards = []roster.ShardSync{
			{Topic: os.Args[3], List: listStream, Interval: 100 * time.Millisecond},
		}
	case "expiring":
		worker.Work = linger
		worker.OnLeaseExpired = markExpired
	case "lingering":
		worker.Work = linger
	case "spawning":
		worker.Work = runTool
	case "reserving":
		worker.Name = "one"
		worker.RestartTimeout = 5 * time.Minute
		worker.ReleaseTimeout = 500 * time.Millisecond
	case "holding", "clinging":
		worker.Work = nil
		startHolding(os.Args[3])
	case "serving":
		worker.Work = cleanUp
		startHolding(os.Args[3])
	case "pinned":
		worker.Capacity = roster.PinnedOnly
	case "prepare":
		worker.Prepare = prepare
		worker.Discard = discard
		worker.PrepareTimeout = 5 * time.Minute
	case "standby":
		worker.Prepare = loadCopy
		worker.Discard = func(shard roster.IncomingShard) { noteCall("discard", shard) }
		worker.PrepareTimeout = 5 * time.Minute
	case "broken":
		worker.Work = failOnRequest
		worker.Prepare = loadCopy
		worker.PrepareTimeout = 5 * time.Minute
	case "impatient":
		worker.Prepare = loadCopy
		worker.PrepareTimeout = 500 * time.Millisecond
	case "requiring":
		setRequirements(ctx, worker.Client, os.Args[3])
	}
	if labels := os.Getenv("LABELS"); labels != "" {
		worker.Labels = strings.Split(labels, ";")
	}
	must(worker.Run(ctx))
}
