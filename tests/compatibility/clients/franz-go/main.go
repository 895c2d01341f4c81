// A member of a group by franz-go.
package main

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"roster.test/clients/program"
)

type member struct {
	client *kgo.Client
	group  string
}

func identity(client *kgo.Client) program.Fields {
	member, generation := client.GroupMetadata()
	return program.Fields{"member_id": member, "generation": generation}
}

func reporter(event string) func(context.Context, *kgo.Client, map[string][]int32) {
	return func(_ context.Context, client *kgo.Client, partitions map[string][]int32) {
		program.Report(event, partitions, identity(client))
	}
}

func (m member) Identity() program.Fields { return identity(m.client) }

func (m member) Code(err error) any {
	var known *kerr.Error
	if errors.As(err, &known) {
		return known.Code
	}
	return nil
}

func (m member) Leave() {
	m.client.LeaveGroup()
	m.client.Close()
}

func (m member) Subscribe(topics []string) {
	for _, topic := range m.client.GetConsumeTopics() {
		if !slices.Contains(topics, topic) {
			m.client.PurgeTopicsFromConsuming(topic)
		}
	}
	m.client.AddConsumeTopics(topics...)
}

func (m member) Commit(offsets program.Offsets) error {
	wanted := map[string]map[int32]kgo.EpochOffset{}
	for topic, partitions := range offsets {
		wanted[topic] = map[int32]kgo.EpochOffset{}
		for partition, offset := range partitions {
			wanted[topic][partition] = kgo.EpochOffset{Epoch: -1, Offset: offset}
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), program.CallTimeout)
	defer cancel()
	var failed error
	m.client.CommitOffsetsSync(ctx, wanted, func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest,
		response *kmsg.OffsetCommitResponse, err error) {
		failed = err
		if err != nil {
			return
		}
		for _, topic := range response.Topics {
			for _, partition := range topic.Partitions {
				if err := kerr.ErrorForCode(partition.ErrorCode); err != nil {
					failed = err
				}
			}
		}
	})
	return failed
}

func (m member) Fetch(partitions map[string][]int32) (program.Offsets, error) {
	request := kmsg.NewPtrOffsetFetchRequest()
	request.Group = m.group
	for name, numbers := range partitions {
		topic := kmsg.NewOffsetFetchRequestTopic()
		topic.Topic, topic.Partitions = name, numbers
		request.Topics = append(request.Topics, topic)
	}
	ctx, cancel := context.WithTimeout(context.Background(), program.CallTimeout)
	defer cancel()
	response, err := request.RequestWith(ctx, m.client)
	if err != nil {
		return nil, err
	}
	if err := kerr.ErrorForCode(response.ErrorCode); err != nil {
		return nil, err
	}
	found := program.Offsets{}
	for _, topic := range response.Topics {
		found[topic.Topic] = map[int32]int64{}
		for _, partition := range topic.Partitions {
			if err := kerr.ErrorForCode(partition.ErrorCode); err != nil {
				return nil, err
			}
			found[topic.Topic][partition.Partition] = partition.Offset
		}
	}
	return found, nil
}

// connectionOptions are those that consumers and producers share.
func connectionOptions(args map[string]string) []kgo.Opt {
	options := []kgo.Opt{
		kgo.SeedBrokers(strings.Split(args["bootstrap"], ",")...),
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelInfo, nil)),
	}
	if config := program.TLS(args); config != nil {
		options = append(options, kgo.DialTLSConfig(config))
	}
	switch user := (scram.Auth{User: args["user"], Pass: args["password"]}); args["mechanism"] {
	case "SCRAM-SHA-256":
		options = append(options, kgo.SASL(user.AsSha256Mechanism()))
	case "SCRAM-SHA-512":
		options = append(options, kgo.SASL(user.AsSha512Mechanism()))
	}
	if timeout, given := args["request_ms"]; given {
		options = append(options, kgo.RequestTimeoutOverhead(program.Milliseconds(timeout)))
	}
	if timeout, given := args["dial_ms"]; given {
		options = append(options, kgo.DialTimeout(program.Milliseconds(timeout)))
	}
	if args["retry_eof"] != "" {
		options = append(options, kgo.AlwaysRetryEOF())
	}
	return options
}

func options(args map[string]string) []kgo.Opt {
	options := append(connectionOptions(args),
		kgo.ClientID(args["client"]),
		kgo.ConsumerGroup(args["group"]),
		kgo.SessionTimeout(program.Milliseconds(args["session_ms"])),
		kgo.HeartbeatInterval(program.Milliseconds(args["heartbeat_ms"])),
		kgo.OnPartitionsAssigned(reporter("assigned")),
		kgo.OnPartitionsRevoked(reporter("revoked")),
		kgo.OnPartitionsLost(reporter("lost")),
	)
	if args["auto_commit"] != "true" {
		options = append(options, kgo.DisableAutoCommit())
	}
	if args["assignor"] == "range" {
		options = append(options, kgo.Balancers(kgo.RangeBalancer()))
	}
	if args["busy_file"] != "" || args["slow_files"] != "" {
		// Otherwise the library gives a partition away while the application is busy with it.
		options = append(options, kgo.BlockRebalanceOnPoll())
	}
	if args["protocol"] == "consumer" {
		options = append(options, kgo.ServerSideBalancer())
	}
	if instance, given := args["instance"]; given {
		options = append(options, kgo.InstanceID(instance))
	}
	if age, given := args["metadata_ms"]; given {
		maximum := program.Milliseconds(age)
		options = append(options, kgo.MetadataMaxAge(maximum), kgo.MetadataMinAge(maximum/2))
	}
	if pattern, given := args["pattern"]; given {
		return append(options, kgo.ConsumeRegex(), kgo.ConsumeTopics(pattern))
	}
	return append(options, kgo.ConsumeTopics(strings.Split(args["topics"], ",")...))
}

func poll(client *kgo.Client) {
	for {
		fetches := client.PollFetches(context.Background())
		if fetches.IsClientClosed() {
			return
		}
		program.Polls.Add(1)
		fetches.EachRecord(func(r *kgo.Record) { program.ReportRecord(r.Topic, r.Partition, r.Offset, r.Value) })
		fetches.EachError(func(_ string, _ int32, err error) { program.ReportError(err) })
		program.BeSlow("poll")
		client.AllowRebalance()
	}
}

func main() {
	args := program.Arguments()
	if args["transactional_id"] != "" {
		transact(args)
	}
	client, err := kgo.NewClient(options(args)...)
	if err != nil {
		program.ReportError(err)
		os.Exit(1)
	}
	go poll(client)
	program.Run(member{client, args["group"]}, "franz-go "+program.Version("github.com/twmb/franz-go"))
}
