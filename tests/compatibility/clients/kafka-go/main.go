// A member of a group by segmentio/kafka-go: its ConsumerGroup, and a Reader for each partition.
package main

import (
	"context"
	"errors"
	"log"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/sasl"
	"github.com/segmentio/kafka-go/sasl/scram"

	"roster.test/clients/program"
)

type member struct {
	group  *kafka.ConsumerGroup
	client *kafka.Client
	dialer *kafka.Dialer
	args   map[string]string

	lock       sync.Mutex
	generation *kafka.Generation
}

func (m *member) current() *kafka.Generation {
	m.lock.Lock()
	defer m.lock.Unlock()
	return m.generation
}

func (m *member) Identity() program.Fields {
	if generation := m.current(); generation != nil {
		return program.Fields{"member_id": generation.MemberID, "generation": generation.ID}
	}
	return program.Fields{}
}

func (m *member) Code(err error) any {
	var known kafka.Error
	if errors.As(err, &known) {
		return int(known)
	}
	return nil
}

func (m *member) Leave() {
	if err := m.group.Close(); err != nil {
		program.ReportError(err)
	}
}

func (m *member) Commit(offsets program.Offsets) error {
	generation := m.current()
	if generation == nil {
		return errors.New("no generation yet")
	}
	wanted := map[string]map[int]int64{}
	for topic, partitions := range offsets {
		wanted[topic] = map[int]int64{}
		for partition, offset := range partitions {
			wanted[topic][int(partition)] = offset
		}
	}
	return generation.CommitOffsets(wanted)
}

func (m *member) Fetch(partitions map[string][]int32) (program.Offsets, error) {
	wanted := map[string][]int{}
	for topic, numbers := range partitions {
		for _, partition := range numbers {
			wanted[topic] = append(wanted[topic], int(partition))
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), program.CallTimeout)
	defer cancel()
	response, err := m.client.OffsetFetch(ctx, &kafka.OffsetFetchRequest{GroupID: m.args["group"], Topics: wanted})
	if err != nil {
		return nil, err
	}
	if response.Error != nil {
		return nil, response.Error
	}
	found := program.Offsets{}
	for topic, partitions := range response.Topics {
		found[topic] = map[int32]int64{}
		for _, partition := range partitions {
			if partition.Error != nil {
				return nil, partition.Error
			}
			found[topic][int32(partition.Partition)] = partition.CommittedOffset
		}
	}
	return found, nil
}

// read reads one partition as long as the generation lasts.
func (m *member) read(ctx context.Context, generation *kafka.Generation, topic string,
	assignment kafka.PartitionAssignment) {
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: strings.Split(m.args["bootstrap"], ","),
		Topic: topic, Partition: assignment.ID, Dialer: m.dialer})
	defer reader.Close()
	if err := reader.SetOffset(assignment.Offset); err != nil {
		program.ReportError(err)
	}
	for {
		record, err := reader.ReadMessage(ctx)
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			program.ReportError(err)
			time.Sleep(program.Milliseconds(m.args["heartbeat_ms"]))
			continue
		}
		program.ReportRecord(topic, int32(record.Partition), record.Offset, record.Value)
		// One commit for each fetched batch.
		if m.args["auto_commit"] == "true" && record.Offset+1 == record.HighWaterMark {
			next := map[string]map[int]int64{topic: {record.Partition: record.Offset + 1}}
			if err := generation.CommitOffsets(next); err != nil {
				log.Print(err)
			}
		}
	}
}

// live carries one generation from its assignment to its end.
func (m *member) live(generation *kafka.Generation) {
	m.lock.Lock()
	m.generation = generation
	m.lock.Unlock()
	partitions := map[string][]int32{}
	for topic, assignments := range generation.Assignments {
		for _, assignment := range assignments {
			partitions[topic] = append(partitions[topic], int32(assignment.ID))
		}
	}
	// The library joins again only when this function has returned.
	generation.Start(func(ctx context.Context) {
		program.Report("assigned", partitions, m.Identity())
		var readers sync.WaitGroup
		for topic, assignments := range generation.Assignments {
			for _, assignment := range assignments {
				readers.Add(1)
				go func() {
					defer readers.Done()
					m.read(ctx, generation, topic, assignment)
				}()
			}
		}
		<-ctx.Done()
		readers.Wait()
		program.Report("revoked", partitions, program.Fields{})
	})
}

// isRejection tells the errors that an application must look at from those that pass.
func isRejection(err error) bool {
	return errors.Is(err, kafka.SASLAuthenticationFailed) || errors.Is(err, kafka.GroupAuthorizationFailed) ||
		strings.Contains(err.Error(), "tls:")
}

func (m *member) join() {
	for {
		program.Polls.Add(1)
		generation, err := m.group.Next(context.Background())
		if errors.Is(err, kafka.ErrGroupClosed) {
			return
		}
		if err != nil {
			log.Print(err)
			if isRejection(err) {
				program.ReportError(err)
			}
			continue
		}
		m.live(generation)
	}
}

// login is the mechanism that the arguments ask for, or nil.
func login(args map[string]string) sasl.Mechanism {
	hashes := map[string]scram.Algorithm{"SCRAM-SHA-256": scram.SHA256, "SCRAM-SHA-512": scram.SHA512}
	hash, given := hashes[args["mechanism"]]
	if !given {
		return nil
	}
	mechanism, err := scram.Mechanism(hash, args["user"], args["password"])
	if err != nil {
		panic(err)
	}
	return mechanism
}

func main() {
	args := program.Arguments()
	brokers := strings.Split(args["bootstrap"], ",")
	dialer := &kafka.Dialer{ClientID: args["client"], Timeout: program.CallTimeout,
		TLS: program.TLS(args), SASLMechanism: login(args)}
	group, err := kafka.NewConsumerGroup(kafka.ConsumerGroupConfig{ID: args["group"], Brokers: brokers,
		Dialer: dialer, Topics: strings.Split(args["topics"], ","),
		HeartbeatInterval: program.Milliseconds(args["heartbeat_ms"]),
		SessionTimeout:    program.Milliseconds(args["session_ms"]),
		ErrorLogger:       log.New(os.Stderr, "", log.LstdFlags|log.Lmicroseconds)})
	if err != nil {
		program.ReportError(err)
		os.Exit(1)
	}
	client := &kafka.Client{Addr: kafka.TCP(brokers...), Transport: &kafka.Transport{ClientID: args["client"],
		TLS: dialer.TLS, SASL: dialer.SASLMechanism}}
	m := &member{group: group, client: client, dialer: dialer, args: args}
	go m.join()
	program.Run(m, "kafka-go "+program.Version("github.com/segmentio/kafka-go"))
}
