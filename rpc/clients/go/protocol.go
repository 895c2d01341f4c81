package roster

// The heartbeat, as docs/reference/workers.md specifies it. The keys of all maps are shard ids.

import "time"

type heartbeatRequest struct {
	// The worker's settings.
	Topics           []string  `json:"topics"`
	Process          string    `json:"process"`
	Address          string    `json:"address,omitempty"`
	Name             string    `json:"name,omitempty"`
	Rack             string    `json:"rack,omitempty"`
	Labels           []string  `json:"labels,omitempty"`
	Capacity         *int      `json:"capacity,omitempty"`
	StartFrom        StartFrom `json:"start_from,omitempty"`
	SessionTimeoutMs int64     `json:"session_timeout_ms,omitempty"`
	ReleaseTimeoutMs int64     `json:"release_timeout_ms,omitempty"`
	PrepareTimeoutMs int64     `json:"prepare_timeout_ms,omitempty"`

	// The state of the member.
	Version       int64  `json:"version"`
	WaitMs        int64  `json:"wait_ms"`
	Rejoin        bool   `json:"rejoin"`
	FormerCluster string `json:"former_cluster,omitempty"`
	Leaving       bool   `json:"leaving"`
	Draining      bool   `json:"draining,omitempty"`

	// The state of its shards.
	Offsets   map[string]shardOffset   `json:"offsets"`
	Released  map[string]int64         `json:"released"`
	Finished  map[string]int64         `json:"finished"`
	Load      map[string]float64       `json:"load"`
	Failures  map[string]failureReport `json:"failures"`
	Stalled   map[string]stallReport   `json:"stalled,omitempty"`
	Lag       map[string]int64         `json:"lag,omitempty"`
	TimeLagMs map[string]int64         `json:"time_lag_ms,omitempty"`
	Ready     []string                 `json:"ready,omitempty"`

	// The copies that it keeps as a standby.
	StandbyVersion int64           `json:"standby_version,omitempty"`
	StandbyReady   map[string]bool `json:"standby_ready,omitempty"`
	StandbyFetch   []string        `json:"standby_fetch,omitempty"`
}

type heartbeatResponse struct {
	Version          int64                   `json:"version"`
	ValidMs          *int64                  `json:"valid_ms"`
	TextMaxBytes     *int                    `json:"text_max_bytes"`
	StallThresholdMs *int64                  `json:"stall_threshold_ms"`
	Shards           map[string]shardOffset  `json:"shards"` // nil if they have not changed
	Release          map[string]int64        `json:"release"`
	Rejected         map[string]string       `json:"rejected"`
	Prepare          map[string]announcement `json:"prepare"`
	Drained          bool                    `json:"drained"`
	Cluster          string                  `json:"cluster"`
	HasOffsets       bool                    `json:"has_offsets"`
	Standby          *standbyList            `json:"standby"`
	StandbyPositions map[string]announcement `json:"standby_positions"`
}

type standbyList struct {
	Version   int64    `json:"version"`
	RefreshMs int64    `json:"refresh_ms"`
	Shards    []string `json:"shards"` // nil if they have not changed
}

func (r *heartbeatResponse) isFromRoster() bool { return r.ValidMs != nil }

type failureReport struct {
	OwnerEpoch int64  `json:"owner_epoch"`
	Count      int    `json:"count"`
	LastError  string `json:"last_error"`
}

type stallReport struct {
	OwnerEpoch int64  `json:"owner_epoch"`
	SilentMs   int64  `json:"silent_ms"`
	Location   string `json:"location,omitempty"`
}

type shardOffset struct {
	OwnerEpoch  int64  `json:"owner_epoch"`
	Offset      int64  `json:"offset"`
	Text        string `json:"text,omitempty"`
	TimestampMs *int64 `json:"timestamp_ms,omitempty"`
}

type announcement struct {
	shardOffset
	Address string `json:"address"`
}

func encodeOffset(ownerEpoch int64, saved Position) shardOffset {
	encoded := shardOffset{OwnerEpoch: ownerEpoch, Offset: saved.Offset, Text: saved.Text}
	if !saved.Timestamp.IsZero() {
		ms := saved.Timestamp.UnixMilli()
		encoded.TimestampMs = &ms
	}
	return encoded
}

func decodeOffset(encoded shardOffset) Position {
	saved := Position{Offset: encoded.Offset, Text: encoded.Text}
	if encoded.TimestampMs != nil {
		saved.Timestamp = time.UnixMilli(*encoded.TimestampMs)
	}
	return saved
}
