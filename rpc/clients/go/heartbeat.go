package roster

// Builds and sends a heartbeat, and applies its response.

import (
	"context"
	"math"
	"net/http"
	"time"
)

const (
	minHeartbeatTimeout = time.Second
	maxLoad             = 1 << 53 // A larger one could be encoded as an overlong integer.
)

// wakeup abandons the current long poll, so that the next heartbeat is sent at once.
// It does not need the lock.
func (m *member) wakeup() {
	select {
	case m.urgent <- struct{}{}:
	default:
	}
}

func (m *member) takeWakeup() bool {
	select {
	case <-m.urgent:
		return true
	default:
		return false
	}
}

func (m *member) heartbeat() outcome {
	sentAt := now()
	isUrgent := m.takeWakeup()
	body := m.nextHeartbeat()

	// Of the time until work must stop, the long poll takes a quarter, and so does its timeout.
	// An outage can begin two polls into a lease, so longer ones would let a short one pause work.
	left := clamp(0, m.lease.stopAt-sentAt, 4*maxWait)
	wait := clamp(0, min(m.leaveDeadline, m.warmupDueAt)-sentAt, left/4)
	timeout := clamp(minHeartbeatTimeout, left/4, maxWait/2)
	if left == 0 {
		timeout = requestTimeout
	}
	if isUrgent || m.hasBacklog {
		wait = 0
	}
	if m.hasBacklog {
		m.wakeup()
	}
	body.WaitMs = wait.Milliseconds()

	var response heartbeatResponse
	r := request{method: http.MethodPut, path: m.path, body: body, response: &response, wait: wait}
	if body.Version != 0 {
		r.purpose = renew
	}
	result, isAbandoned := m.sendUnlocked(r, timeout)
	if result.status == http.StatusOK {
		m.counters.heartbeats.Add(1)
		m.applyResponse(response, sentAt)
		return result
	}
	m.wakeup() // The lease was not renewed, so the retry must not be a long poll.
	if isAbandoned {
		return result
	}
	m.counters.requestFailures.Add(1)
	if result.status == http.StatusServiceUnavailable {
		m.loseLeader(result.asError())
	}
	return result
}

func (m *member) sendUnlocked(r request, timeout time.Duration) (result outcome, isAbandoned bool) {
	m.Unlock()
	defer m.Lock()

	// Only a long poll is abandoned. Otherwise frequent wakeups could prevent every renewal.
	var abandon <-chan struct{}
	if r.wait > 0 {
		abandon = m.urgent
	}
	done := make(chan outcome, 1)
	go func() { done <- m.client.attempt(context.Background(), r, timeout) }()
	select {
	case result := <-done:
		return result, false
	case <-abandon:
		return unavailable("abandoned"), true
	}
}

func (m *member) nextHeartbeat() *heartbeatRequest {
	m.enqueueLastRepeats()
	m.sentSeq++
	m.maySendRelease = len(m.shards) > 0 && !m.isAboutToLeave()
	// Version 0 asks for the whole assignment, and joins again if the session has expired. That must
	// wait until nothing runs, or this member could be given a shard that its old work still blocks.
	if m.lease.hasEnded() && !m.isBusy() {
		m.lastResponse.Version = 0
	}
	body := &heartbeatRequest{
		Topics:           m.Topics,
		Process:          m.process,
		Address:          m.Address,
		Name:             m.Name,
		Rack:             m.Rack,
		Labels:           m.Labels,
		StartFrom:        m.StartFrom,
		SessionTimeoutMs: m.SessionTimeout.Milliseconds(),
		ReleaseTimeoutMs: m.ReleaseTimeout.Milliseconds(),
		Version:          m.lastResponse.Version,
		Rejoin:           m.hasJoined,
		FormerCluster:    m.formerCluster,
		Leaving:          m.isLeaving() && m.RestartTimeout == 0, // Otherwise the shards must not move.
		Draining:         m.isDraining,
		Load:             m.loads(),
		Failures:         m.failureReports(),
		Stalled:          m.stallReports(),
		Lag:              m.lags(func(s *ownedShard) int64 { return s.lag }),
		TimeLagMs:        m.lags(func(s *ownedShard) int64 { return s.timeLagMs }),
	}
	if m.Capacity == PinnedOnly {
		body.Capacity = new(int)
	} else if m.Capacity != 0 {
		body.Capacity = &m.Capacity
	}
	m.reportWarmups(body)
	m.reportStandby(body)

	// Offsets come first, since a shard is released only with or after its last one.
	body.Offsets, m.hasBacklog = m.nextOffsets()
	m.reportReleases(body)
	return body
}

func (m *member) reportReleases(body *heartbeatRequest) {
	body.Released = map[string]int64{}
	for id, epoch := range m.lastResponse.Release {
		if m.mayRelease(id) {
			body.Released[id] = epoch
		}
	}
	body.Finished = map[string]int64{}
	for id, s := range m.shards {
		if s.isFinished && m.mayRelease(id) {
			body.Finished[id] = s.ownerEpoch
			s.finishSeq = m.sentSeq
		}
	}
}

func (m *member) loads() map[string]float64 {
	loads := map[string]float64{}
	for id, s := range m.shards {
		if s.load >= 0 && !math.IsInf(s.load, 1) { // JSON has neither NaN nor infinity.
			loads[id] = min(s.load, maxLoad)
		}
	}
	return loads
}

func (m *member) lags(lagOf func(*ownedShard) int64) map[string]int64 {
	lags := map[string]int64{}
	size := 0
	for id, s := range m.shards {
		if lag := lagOf(s); lag != notReported && size < maxFieldBytes {
			lags[id] = lag
			size += len(id) + lagBytes
		}
	}
	return lags
}

func (m *member) failureReports() map[string]failureReport {
	reports := map[string]failureReport{}
	for id, s := range m.shards {
		if s.failures.mustReport && len(reports) < maxFailures {
			reports[id] = s.failures.report(s.ownerEpoch, m.sentSeq)
		}
	}
	return reports
}

func (m *member) applyResponse(response heartbeatResponse, sentAt time.Duration) {
	m.reachLeader()
	if response.TextMaxBytes != nil {
		m.textMaxBytes.Store(response.TextMaxBytes)
	}
	if response.HasOffsets {
		m.formerCluster = response.Cluster
	}
	if m.isDraining && response.Drained {
		m.leave()
	}
	if response.Shards == nil {
		response.Shards = m.lastResponse.Shards
	}
	m.lastResponse = response
	m.ackedSeq = m.sentSeq
	m.hasJoined = true
	m.renewLease(sentAt, time.Duration(*response.ValidMs)*time.Millisecond)

	// A shard is forgotten only after its offset is acknowledged, and can start under a new epoch
	// only after it is forgotten.
	m.ackOffsets(nil)
	m.recordRejections()
	m.ackFailures()
	m.requestStops()
	m.forgetStoppedShards()
	m.receiveStandby()
	m.updateWarmups()
	m.startIdleShards()
	m.startStandbyLoads()
	m.changed.Broadcast()
}

func (m *member) ackFailures() {
	for _, s := range m.shards {
		s.failures.acknowledged(m.ackedSeq)
		if s.isWorking && s.failures.hasRecovered() {
			m.readiness.hasSucceeded.Store(true)
		}
	}
}
