package main

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	unknownMemberID  = 25
	memberIDRequired = 79
	fencedInstanceID = 82
)

// A client is what one client of a sequence has learned from one server.
type client struct {
	name       string
	instanceID *string
	isNew      bool // it speaks the new protocol
	memberID   string
	epoch      int32 // or generation
	protocol   string
	followers  []string // the members to which it has to assign partitions
	owned      []kmsg.ConsumerGroupHeartbeatRequestTopic
}

// A side is one server's half of a sequence. Ids and epochs differ between the sides.
type side struct {
	*server
	idle    []*link // they outlive the sequence
	group   string
	clients []*client
	names   map[string]string // for each member id, a name that is the same on both sides
}

func (s *side) takeLink() *link {
	if len(s.idle) == 0 {
		return dial(s.address)
	}
	l := s.idle[len(s.idle)-1]
	s.idle = s.idle[:len(s.idle)-1]
	return l
}

func (s *side) giveLink(l *link) {
	if l.request != nil {
		l.conn.Close()
	} else {
		s.idle = append(s.idle, l)
	}
}

func (s *side) roundTrip(request kmsg.Request) kmsg.Response {
	l := s.takeLink()
	defer s.giveLink(l)
	return l.roundTrip(request)
}

func (s *side) learnID(c *client, id string, step int) {
	c.memberID = id
	if s.names[id] == "" {
		s.names[id] = fmt.Sprint(c.name, step)
	}
}

// learn lets the client act on a response as a real one would.
func (s *side) learn(c *client, response kmsg.Response, step int) {
	switch r := response.(type) {
	case *kmsg.JoinGroupResponse:
		switch r.ErrorCode {
		case 0:
			s.learnID(c, r.MemberID, step)
			c.epoch, c.protocol, c.followers = r.Generation, *r.Protocol, nil
			for _, member := range r.Members {
				c.followers = append(c.followers, member.MemberID)
			}
		case memberIDRequired:
			s.learnID(c, r.MemberID, step)
			c.epoch = -1
		case unknownMemberID, fencedInstanceID:
			c.memberID, c.epoch = "", -1
		}
	case *kmsg.ConsumerGroupHeartbeatResponse:
		if r.ErrorCode != 0 {
			return
		}
		s.learnID(c, *r.MemberID, step)
		c.epoch = max(r.MemberEpoch, 0)
		if r.Assignment != nil || c.epoch == 0 {
			c.owned = nil
		}
		if r.Assignment != nil {
			for _, topic := range r.Assignment.Topics {
				c.owned = append(c.owned, kmsg.ConsumerGroupHeartbeatRequestTopic(topic))
			}
		}
	}
}
