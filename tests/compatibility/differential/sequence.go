package main

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	kafka, roster = 0, 1
	clientsCount  = 3
	stepsCount    = 30
	// A call that has no response after this many probes waits for other members. No call needs
	// more entries of the log, one after the other.
	probesCount = 4
)

// A call is one request, as it was sent to both servers.
type call struct {
	step, who int
	key       kmsg.Key
	wasMember bool         // its client had been in a generation
	request   kmsg.Request // Kafka's
	links     [2]*link
	responses [2]kmsg.Response
	results   [2]fields
	commit    *kmsg.OffsetCommitRequest // as sent to Roster; nil: another call
}

// A sequence is the life of one group on both servers.
type sequence struct {
	seed               uint64
	sides              [2]*side
	due                [clientsCount]kmsg.Key // what each client would send next
	hasJoined          [clientsCount]bool
	step               int
	waiting, completed []*call
	wasAssigned        bool            // a member of the new protocol has been in the group
	isMixed            bool            // its clients speak both protocols
	met                map[string]bool // the known differences so far
	isOver             bool            // the servers' groups differ from here on
	unknown            string          // the difference that has no reason
	hasIgnored         bool            // Roster may have ignored an entry of a commit
}

// The seed decides whether none, all or some of the clients speak the new protocol.
func newSequence(seed uint64, group string, sides [2]*side) *sequence {
	q := &sequence{seed: seed, sides: sides, isMixed: seed%4 == 3, met: map[string]bool{}}
	for _, s := range sides {
		chance := rand.New(rand.NewPCG(seed, 1<<32))
		s.group, s.clients, s.names = group, nil, map[string]string{group: "g"}
		for i := range clientsCount {
			c := &client{name: string(rune('a' + i)), epoch: -1}
			q.due[i] = kmsg.JoinGroup
			if seed%4 == 2 || q.isMixed && i <= chance.IntN(2) {
				c.isNew, c.epoch, q.due[i] = true, 0, kmsg.ConsumerGroupHeartbeat
			}
			if chance.IntN(3) == 0 {
				c.instanceID = new("static-" + c.name)
			}
			s.clients = append(s.clients, c)
		}
	}
	return q
}

var anyCall = []kmsg.Key{kmsg.JoinGroup, kmsg.JoinGroup, kmsg.JoinGroup, kmsg.SyncGroup,
	kmsg.Heartbeat, kmsg.LeaveGroup, kmsg.LeaveGroup, kmsg.OffsetCommit, kmsg.OffsetCommit,
	kmsg.OffsetCommit, kmsg.OffsetFetch, kmsg.OffsetFetch, kmsg.OffsetDelete, kmsg.DescribeGroups,
	kmsg.DescribeGroups, kmsg.ConsumerGroupDescribe, kmsg.ListGroups, kmsg.DeleteGroups}

// Half of the calls are those that a real client would send, so that groups get somewhere.
func (q *sequence) play() {
	chance := rand.New(rand.NewPCG(q.seed, 0))
	for q.step < stepsCount && !q.isOver {
		who := chance.IntN(clientsCount)
		key, isSloppy := q.due[who], false
		if chance.IntN(2) == 0 {
			key, isSloppy = anyCall[chance.IntN(len(anyCall))], chance.IntN(3) > 0
		}
		if key == kmsg.JoinGroup && q.sides[kafka].clients[who].isNew {
			key = kmsg.ConsumerGroupHeartbeat
		}
		if mayWait(key) && q.isWaiting(who) {
			continue // Kafka would never respond to the first call
		}
		if key == kmsg.ConsumerGroupHeartbeat && !q.wasAssigned && lacksAssignment(q, nil) && chance.IntN(20) > 0 {
			continue // this upgrade would end the sequence
		}
		q.call(who, func(s *side, c *client) kmsg.Request {
			return author{s, c, rand.New(rand.NewPCG(q.seed, uint64(q.step))), isSloppy}.write(key)
		})
	}
	q.compareOwners()
}

func mayWait(key kmsg.Key) bool {
	return key == kmsg.JoinGroup || key == kmsg.SyncGroup
}

func (q *sequence) isWaiting(who int) bool {
	return slices.ContainsFunc(q.waiting, func(c *call) bool { return c.who == who })
}

// call sends a request to both servers, and compares all responses that follow from it.
func (q *sequence) call(who int, write func(*side, *client) kmsg.Request) {
	q.step++
	c := &call{step: q.step, who: who, wasMember: q.hasJoined[who]}
	for i, s := range q.sides {
		c.links[i] = s.takeLink()
		c.links[i].send(s.clients[who].name, write(s, s.clients[who]))
	}
	c.request = c.links[kafka].request
	c.commit, _ = c.links[roster].request.(*kmsg.OffsetCommitRequest)
	c.key = kmsg.Key(c.request.Key())
	q.waiting = append(q.waiting, c)
	first := len(q.completed)
	q.collect()
	wakes := mayWait(c.key) || c.key == kmsg.LeaveGroup || c.key == kmsg.ConsumerGroupHeartbeat
	for n := 0; wakes && n < probesCount && len(q.waiting) > 0; n++ {
		for _, s := range q.sides {
			s.roundTrip(probe)
		}
		q.collect()
	}
	fresh := q.completed[first:]
	slices.SortFunc(fresh, func(a, b *call) int { return b.step - a.step }) // the cause first
	if len(fresh) > 0 && fresh[0] == c {
		q.compare(c)
		fresh = fresh[1:]
		q.compareOutlines(c)
	}
	for _, woken := range fresh {
		q.compare(woken)
	}
}

// collect takes the responses that are due: if one server has responded, the other must.
func (q *sequence) collect() {
	q.waiting = slices.DeleteFunc(q.waiting, func(c *call) bool {
		if mayWait(c.key) && !c.links[kafka].hasResponse() && !c.links[roster].hasResponse() {
			return false
		}
		for i, s := range q.sides {
			c.responses[i] = c.links[i].receive()
			s.giveLink(c.links[i])
			s.learn(s.clients[c.who], c.responses[i], c.step)
		}
		q.completed = append(q.completed, c)
		return true
	})
}

func (q *sequence) compare(c *call) {
	for i, s := range q.sides {
		c.results[i] = s.fieldsOf(c.responses[i])
	}
	if c.commit != nil && hasPresentEpoch(q, c) && commitsOthers(q, c) {
		q.hasIgnored = true
	}
	q.plan(c)
	q.evaluate(c, c.results)
}

// plan notes what a real client would send after this response.
func (q *sequence) plan(c *call) {
	isFine := c.results[kafka]["ErrorCode"] == "0"
	switch {
	case q.sides[kafka].clients[c.who].isNew:
		q.wasAssigned = q.wasAssigned || isFine && c.key == kmsg.ConsumerGroupHeartbeat
	case c.key == kmsg.JoinGroup && isFine:
		q.due[c.who], q.hasJoined[c.who] = kmsg.SyncGroup, true
	case c.key == kmsg.SyncGroup && isFine:
		q.due[c.who] = kmsg.Heartbeat
	case c.key == q.due[c.who] && !isFine:
		q.due[c.who] = kmsg.JoinGroup
	}
}

// trace tells all calls in the order of their responses.
func (q *sequence) trace() (text string) {
	for _, c := range slices.Concat(q.completed, q.waiting) {
		text += fmt.Sprintf("%3d %c %s %v\n      Kafka:  %v\n", c.step, 'a'+c.who, c.key.Name(),
			q.sides[kafka].fieldsOf(c.request), c.results[kafka])
		if differences(c.results[kafka], c.results[roster]) != nil {
			text += fmt.Sprintf("      Roster: %v\n", c.results[roster])
		}
	}
	return text
}
