// A member of a group by sarama.
//
// The Commit of a session does not tell its outcome. So this program sends the commit itself, on
// the library's connection to the coordinator and with the session's identity.
package main

import (
	"context"
	"errors"
	"log"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/IBM/sarama"
	"github.com/xdg-go/scram"

	"roster.test/clients/program"
)

const joinPause = time.Second

type member struct {
	client  sarama.Client
	group   sarama.ConsumerGroup
	args    map[string]string
	lock    sync.Mutex
	session sarama.ConsumerGroupSession
	topics  []string
	rejoin  context.CancelFunc // ends the present call of Consume
	leaving context.CancelFunc
	left    chan struct{}
}

func isCooperative(args map[string]string) bool {
	return args["assignor"] == sarama.CooperativeStickyBalanceStrategyName
}

// What the library calls.

func (m *member) Setup(session sarama.ConsumerGroupSession) error {
	m.lock.Lock()
	m.session = session
	m.lock.Unlock()
	if !isCooperative(m.args) {
		program.Report("assigned", session.Claims(), m.Identity())
	}
	return nil
}

func (m *member) Cleanup(session sarama.ConsumerGroupSession) error {
	if !isCooperative(m.args) {
		program.Report("revoked", session.Claims(), program.Fields{})
	}
	return nil
}

func (m *member) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	if isCooperative(m.args) {
		// A cooperative session outlasts rebalances, so only its claims tell what it owns.
		partition := map[string][]int32{claim.Topic(): {claim.Partition()}}
		program.Report("assigned", partition, m.Identity())
		defer program.Report("revoked", partition, program.Fields{})
	}
	for record := range claim.Messages() {
		program.ReportRecord(record.Topic, record.Partition, record.Offset, record.Value)
		session.MarkMessage(record, "")
	}
	return nil
}

// What the harness asks for.

func (m *member) Identity() program.Fields {
	m.lock.Lock()
	defer m.lock.Unlock()
	if m.session == nil {
		return program.Fields{}
	}
	return program.Fields{"member_id": m.session.MemberID(), "generation": m.session.GenerationID()}
}

func (m *member) Code(err error) any {
	var known sarama.KError
	if errors.As(err, &known) {
		return int16(known)
	}
	return nil
}

func (m *member) Subscribe(topics []string) {
	m.lock.Lock()
	defer m.lock.Unlock()
	m.topics = topics
	m.rejoin()
}

func (m *member) Leave() {
	m.leaving()
	<-m.left
	if err := m.group.Close(); err != nil {
		program.ReportError(err)
	}
}

// atCoordinator tries an exchange again at the coordinator that is looked up again.
func (m *member) atCoordinator(exchange func(*sarama.Broker) error) error {
	var err error
	for deadline := time.Now().Add(program.CallTimeout); time.Now().Before(deadline); {
		var broker *sarama.Broker
		if broker, err = m.client.Coordinator(m.args["group"]); err == nil {
			if err = exchange(broker); err == nil {
				return nil
			}
		}
		var known sarama.KError
		isMoved := errors.Is(err, sarama.ErrNotCoordinatorForConsumer) ||
			errors.Is(err, sarama.ErrConsumerCoordinatorNotAvailable)
		if errors.As(err, &known) && !isMoved {
			return err
		}
		time.Sleep(joinPause / 4)
		_ = m.client.RefreshCoordinator(m.args["group"]) // tried again with the exchange
	}
	return err
}

func (m *member) Commit(offsets program.Offsets) error {
	m.lock.Lock()
	session := m.session
	m.lock.Unlock()
	if session == nil {
		return errors.New("no session yet")
	}
	request := &sarama.OffsetCommitRequest{Version: 7, ConsumerGroup: m.args["group"], RetentionTime: -1,
		ConsumerID: session.MemberID(), ConsumerGroupGeneration: session.GenerationID()}
	if instance, given := m.args["instance"]; given {
		request.GroupInstanceId = &instance
	}
	for topic, partitions := range offsets {
		for partition, offset := range partitions {
			request.AddBlock(topic, partition, offset, 0, "")
		}
	}
	return m.atCoordinator(func(broker *sarama.Broker) error {
		response, err := broker.CommitOffset(request)
		if err != nil {
			return err
		}
		for _, partitions := range response.Errors {
			for _, code := range partitions {
				if code != sarama.ErrNoError {
					return code
				}
			}
		}
		return nil
	})
}

func (m *member) Fetch(partitions map[string][]int32) (program.Offsets, error) {
	request := &sarama.OffsetFetchRequest{Version: 5, ConsumerGroup: m.args["group"]}
	for topic, numbers := range partitions {
		for _, partition := range numbers {
			request.AddPartition(topic, partition)
		}
	}
	found := program.Offsets{}
	err := m.atCoordinator(func(broker *sarama.Broker) error {
		response, err := broker.FetchOffset(request)
		if err != nil {
			return err
		}
		if response.Err != sarama.ErrNoError {
			return response.Err
		}
		for topic, blocks := range response.Blocks {
			found[topic] = map[int32]int64{}
			for partition, block := range blocks {
				if block.Err != sarama.ErrNoError {
					return block.Err
				}
				found[topic][partition] = block.Offset
			}
		}
		return nil
	})
	return found, err
}

// login does SCRAM, which sarama leaves to the application.
type login struct {
	*scram.ClientConversation
	hash scram.HashGeneratorFcn
}

func (l *login) Begin(user, password, authzID string) error {
	client, err := l.hash.NewClient(user, password, authzID)
	if err == nil {
		l.ClientConversation = client.NewConversation()
	}
	return err
}

func configuration(args map[string]string) *sarama.Config {
	config := connectionConfig(args)
	config.ClientID = args["client"]
	config.Consumer.Return.Errors = true
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.Group.ResetInvalidOffsets = false // an offset above the latest one is an error
	config.Consumer.Offsets.AutoCommit.Enable = args["auto_commit"] == "true"
	config.Consumer.Group.Session.Timeout = program.Milliseconds(args["session_ms"])
	config.Consumer.Group.Heartbeat.Interval = program.Milliseconds(args["heartbeat_ms"])
	config.Consumer.Group.InstanceId = args["instance"]
	if isCooperative(args) {
		strategy := sarama.NewBalanceStrategyCooperativeSticky()
		config.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{strategy}
	}
	return config
}

// connectionConfig has the settings that consumers and producers share.
func connectionConfig(args map[string]string) *sarama.Config {
	config := sarama.NewConfig()
	config.Version = sarama.MaxVersion
	if timeout, given := args["request_ms"]; given {
		config.Net.ReadTimeout = program.Milliseconds(timeout)
	}
	config.Net.TLS.Config = program.TLS(args)
	config.Net.TLS.Enable = config.Net.TLS.Config != nil
	hashes := map[string]scram.HashGeneratorFcn{"SCRAM-SHA-256": scram.SHA256, "SCRAM-SHA-512": scram.SHA512}
	if hash, given := hashes[args["mechanism"]]; given {
		config.Net.SASL.Enable = true
		config.Net.SASL.Mechanism = sarama.SASLMechanism(args["mechanism"])
		config.Net.SASL.User, config.Net.SASL.Password = args["user"], args["password"]
		config.Net.SASL.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &login{hash: hash} }
	}
	return config
}

// consumeOnce runs one session with the present subscription.
func (m *member) consumeOnce(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	m.lock.Lock()
	topics := m.topics
	m.rejoin = cancel
	m.lock.Unlock()
	return m.group.Consume(ctx, topics, m)
}

// consume joins again and again: a session lasts from one rebalance to the next.
func (m *member) consume(ctx context.Context) {
	defer close(m.left)
	for ctx.Err() == nil {
		if err := m.consumeOnce(ctx); err != nil {
			log.Print(err)
			if m.args["strict"] != "" || errors.Is(err, sarama.ErrGroupAuthorizationFailed) {
				program.ReportError(err)
			}
			time.Sleep(joinPause)
		}
		program.Polls.Add(1)
	}
}

// isOfGroup says whether an error ended a session; those of one partition's reading pass.
func isOfGroup(err error) bool {
	var partial *sarama.ConsumerError
	return !errors.As(err, &partial) || partial.Topic == ""
}

func main() {
	args := program.Arguments()
	sarama.Logger = log.New(os.Stderr, "", log.LstdFlags|log.Lmicroseconds)
	if args["transactional_id"] != "" {
		transact(args)
	}
	client, err := sarama.NewClient(strings.Split(args["bootstrap"], ","), configuration(args))
	if err != nil {
		program.ReportError(err)
		os.Exit(1)
	}
	group, err := sarama.NewConsumerGroupFromClient(args["group"], client)
	if err != nil {
		program.ReportError(err)
		os.Exit(1)
	}
	ctx, cancel := context.WithCancel(context.Background())
	m := &member{client: client, group: group, args: args, leaving: cancel, left: make(chan struct{}),
		topics: strings.Split(args["topics"], ","), rejoin: func() {}}
	go m.consume(ctx)
	go func() {
		for err := range group.Errors() {
			log.Print(err)
			if isOfGroup(err) {
				program.ReportError(err)
			}
		}
	}()
	program.Run(m, "sarama "+program.Version("github.com/IBM/sarama"))
}
