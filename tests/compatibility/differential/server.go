package main

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The topics and their numbers of partitions. Calls also name "missing", which does not exist.
var topics = map[string]int32{"t": 3, "u": 2}

// A server is Kafka or Roster, with one node.
type server struct {
	address  string
	topicIDs map[string][16]byte
	versions map[int16]kmsg.ApiVersionsResponseApiKey
}

// prepare creates the topics, and waits until the server coordinates groups.
func prepare(address string) *server {
	s := &server{address, map[string][16]byte{"missing": {77}},
		map[int16]kmsg.ApiVersionsResponseApiKey{}}
	l := dial(address)
	defer l.conn.Close()
	for _, api := range l.roundTrip(&kmsg.ApiVersionsRequest{}).(*kmsg.ApiVersionsResponse).ApiKeys {
		s.versions[api.ApiKey] = api
	}
	create := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 60000}
	for name, count := range topics {
		create.Topics = append(create.Topics,
			kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: count, ReplicationFactor: 1})
	}
	l.roundTrip(create)
	for began := time.Now(); !coordinates(l) || !takesCommits(l); time.Sleep(200 * time.Millisecond) {
		if time.Since(began) > 30*responseTimeout {
			panic(address + " coordinates no groups")
		}
	}
	metadata := l.roundTrip(&kmsg.MetadataRequest{Version: 12}).(*kmsg.MetadataResponse)
	for _, topic := range metadata.Topics {
		s.topicIDs[*topic.Topic] = topic.TopicID
	}
	return s
}

// Kafka makes its log of offsets when the first client looks for a coordinator.
func coordinates(l *link) bool {
	l.roundTrip(&kmsg.FindCoordinatorRequest{CoordinatorKey: "probe"})
	return l.roundTrip(probe).(*kmsg.HeartbeatResponse).ErrorCode == unknownMemberID
}

// A gateway learns of a new topic a moment after Kafka has made it.
func takesCommits(l *link) bool {
	commit := &kmsg.OffsetCommitRequest{Version: 8, Group: "first", Generation: -1}
	for name := range topics {
		commit.Topics = append(commit.Topics, kmsg.OffsetCommitRequestTopic{Topic: name,
			Partitions: []kmsg.OffsetCommitRequestTopicPartition{{LeaderEpoch: -1}}})
	}
	return !slices.ContainsFunc(l.roundTrip(commit).(*kmsg.OffsetCommitResponse).Topics,
		func(t kmsg.OffsetCommitResponseTopic) bool { return t.Partitions[0].ErrorCode != 0 })
}

// probe is a call that changes nothing, and that both servers respond only when all that they
// have written to their logs is committed.
var probe = &kmsg.HeartbeatRequest{Group: "probe", MemberID: "nobody"}

func (s *server) topicName(id [16]byte) string {
	for name, own := range s.topicIDs {
		if own == id {
			return name
		}
	}
	return ""
}

// shareVersions leaves both servers the versions that they and our codec have in common.
func shareVersions(a, b *server) {
	for key, api := range b.versions {
		api.MinVersion = max(api.MinVersion, a.versions[key].MinVersion)
		api.MaxVersion = min(api.MaxVersion, a.versions[key].MaxVersion,
			kmsg.RequestForKey(key).MaxVersion())
		a.versions[key], b.versions[key] = api, api
	}
}
