// A member of a group by franz-go.
package main

import (
	"context"
	"errors"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"roster.test/jepsen/clients/worker"
)

const callTimeout = 10 * time.Second

type library struct {
	client *kgo.Client
	group  string
}

// failure gives an error the name that it has in the history.
func failure(err error) worker.Result {
	var known *kerr.Error
	if errors.As(err, &known) {
		return worker.Result{Error: known.Code, Text: err.Error()}
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return worker.Result{Error: "timeout", Text: err.Error()}
	}
	return worker.Result{Error: "exception", Text: err.Error()}
}

func (l *library) Commit(commits []worker.Commit, invoke func(string, int32)) worker.Result {
	offsets := map[string]map[int32]kgo.EpochOffset{}
	texts := map[worker.TopicPartition]string{}
	for _, commit := range commits {
		if offsets[commit.Topic] == nil {
			offsets[commit.Topic] = map[int32]kgo.EpochOffset{}
		}
		offset := kgo.EpochOffset{Epoch: worker.NoLeaderEpoch, Offset: commit.Offset}
		offsets[commit.Topic][commit.Partition] = offset
		texts[commit.TopicPartition] = commit.Metadata
	}
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	// Only this hook can set the metadata, and see the generation that is really sent.
	ctx = kgo.PreCommitFnContext(ctx, func(request *kmsg.OffsetCommitRequest) error {
		for i, topic := range request.Topics {
			for j, partition := range topic.Partitions {
				text := texts[worker.TopicPartition{Topic: topic.Topic, Partition: partition.Partition}]
				request.Topics[i].Partitions[j].Metadata = &text
			}
		}
		invoke(request.MemberID, request.Generation)
		return nil
	})
	var result worker.Result
	l.client.CommitOffsetsSync(ctx, offsets, func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest,
		response *kmsg.OffsetCommitResponse, err error) {
		if err != nil {
			result = failure(err)
			return
		}
		for _, topic := range response.Topics {
			for _, partition := range topic.Partitions {
				row := worker.Row{topic.Topic, partition.Partition, partition.ErrorCode}
				result.Rows = append(result.Rows, row)
			}
		}
	})
	return result
}

func (l *library) Fetch(partitions []worker.TopicPartition) worker.Result {
	request := kmsg.NewPtrOffsetFetchRequest()
	request.Group = l.group
	byTopic := map[string][]int32{}
	for _, partition := range partitions {
		byTopic[partition.Topic] = append(byTopic[partition.Topic], partition.Partition)
	}
	for name, numbers := range byTopic {
		topic := kmsg.NewOffsetFetchRequestTopic()
		topic.Topic, topic.Partitions = name, numbers
		request.Topics = append(request.Topics, topic)
	}
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	response, err := request.RequestWith(ctx, l.client)
	if err == nil {
		err = kerr.ErrorForCode(response.ErrorCode)
	}
	if err != nil {
		return failure(err)
	}
	var result worker.Result
	for _, topic := range response.Topics {
		for _, p := range topic.Partitions {
			row := worker.Row{topic.Topic, p.Partition, p.Offset, p.LeaderEpoch, p.Metadata, p.ErrorCode}
			result.Rows = append(result.Rows, row)
		}
	}
	return result
}

func (l *library) Close() {
	l.client.LeaveGroup()
	l.client.Close()
}

type rebalanceCallback func(context.Context, *kgo.Client, map[string][]int32)

// listen adapts a callback of the worker to the library.
func listen(callback func([]worker.TopicPartition, string, int32)) rebalanceCallback {
	return func(_ context.Context, client *kgo.Client, byTopic map[string][]int32) {
		member, generation := client.GroupMetadata()
		callback(worker.Flatten(byTopic), member, generation)
	}
}

func main() {
	w := worker.New()
	l := &library{group: w.Args["group"]}
	// The client may call back before NewClient has returned, when the worker cannot use it yet.
	ready := make(chan struct{})
	whenReady := func(callback func([]worker.TopicPartition, string, int32)) rebalanceCallback {
		inner := listen(callback)
		return func(ctx context.Context, client *kgo.Client, byTopic map[string][]int32) {
			<-ready
			inner(ctx, client, byTopic)
		}
	}
	options := []kgo.Opt{
		kgo.SeedBrokers(strings.Split(w.Args["bootstrap"], ",")...),
		kgo.ClientID(w.Name),
		kgo.ConsumerGroup(w.Args["group"]),
		kgo.ConsumeTopics(strings.Split(w.Args["topics"], ",")...),
		kgo.SessionTimeout(w.Milliseconds("session_ms")),
		kgo.RebalanceTimeout(w.Milliseconds("rebalance_ms")),
		kgo.HeartbeatInterval(w.Milliseconds("heartbeat_ms")),
		kgo.DisableAutoCommit(),
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelInfo, nil)),
		kgo.OnPartitionsAssigned(whenReady(w.Assigned)),
		kgo.OnPartitionsRevoked(whenReady(w.Revoked)),
		kgo.OnPartitionsLost(whenReady(w.Lost)),
	}
	if w.Args["assignor"] == "range" {
		options = append(options, kgo.Balancers(kgo.RangeBalancer()))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		panic(err)
	}
	l.client = client
	go func() {
		for {
			fetches := client.PollFetches(context.Background())
			if fetches.IsClientClosed() {
				return
			}
			fetches.EachError(func(_ string, _ int32, err error) {
				w.Report("error", worker.Fields{"text": err.Error()})
			})
		}
	}()
	w.Start(l)
	close(ready)
	w.Run("franz-go " + worker.Version("github.com/twmb/franz-go"))
}
