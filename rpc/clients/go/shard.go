package roster

import (
	"context"
	"time"
)

// Position is where work on a shard resumes.
type Position struct {
	Offset    int64     // It must not be negative, nor below the committed one.
	Text      string    // optional, such as a cursor; at most 4,096 bytes by default
	Timestamp time.Time // optional: the time of the record at Offset, stored in milliseconds
}

// StartTimestamp returns Timestamp if there is no Text, and otherwise the zero time. See [Shard].
func (p Position) StartTimestamp() time.Time {
	if p.Text != "" {
		return time.Time{}
	}
	return p.Timestamp
}

// Shard is a shard under one owner epoch. It is safe for concurrent use.
//
// It is an interface so that a test can pass a [roster/rostertest.FakeShard]. Methods may be added,
// so an implementation of your own should embed a Shard.
type Shard interface {
	// ID returns "topic/name".
	ID() string

	// Topic returns the name of the shard's topic.
	Topic() string

	// Name returns the shard's name within its topic.
	Name() string

	// OwnerEpoch returns a fencing token. Pass it with each write to an external store.
	OwnerEpoch() int64

	// IsMine must be checked before each unit of work. If it is false, save and return. Unlike the
	// work's context, it notices a suspend of the machine at once. It stays false for the rest of
	// this call of the work, or of this hold.
	IsMine() bool

	// Sleep waits for the duration. It returns ErrShardLost as soon as IsMine is false, and
	// otherwise the error of ctx if that ends. Idle work should wait here: once it has called its
	// shard, any other long wait is reported as a stall.
	Sleep(ctx context.Context, duration time.Duration) error

	// Position returns what was saved last, here or by an earlier owner.
	Position() Position

	// Save sets the offset to resume from, and does not wait. A heartbeat commits it, before any
	// handover. If it fails with ErrInvalidPosition, nothing has changed.
	//
	// A save says that everything before it is done. Goroutines that work on one shard concurrently
	// must therefore save only the finished prefix. If each saves after its own record, a crash
	// skips the records that were still in progress. See the recipe in docs/guides/records.md.
	Save(Position) error

	// Cursor returns the cursor after which to resume, or "". It is the saved text.
	Cursor() string

	// StartTimestamp returns where to start if there is no cursor, or the zero time. It comes
	// from a seek, or from StartLatest. With neither a cursor nor a start time, start at the oldest
	// record.
	StartTimestamp() time.Time

	// SaveCursor is like Save, for a stream whose positions are not integers. It saves the cursor,
	// which must not be empty, and raises the offset by one.
	//
	// It says that every record up to the cursor is done. So concurrent goroutines must save only
	// the cursor at the end of the finished prefix, as with Save.
	SaveCursor(cursor string) error

	// Flush waits until the saved offset is committed. It fails with ErrOffsetRejected, ErrShardLost
	// or the error of ctx. After the last two, the offset may or may not be committed.
	//
	// A handover cancels the work's context, but still commits offsets. So Flush waits through that
	// cancellation, for as long as the lease permits work.
	Flush(ctx context.Context) error

	// Finish says that the group has read this shard to its end, so that its children can be
	// assigned. Return afterwards. If the cluster rejects the finish, that is a failure of the work,
	// which is called again.
	//
	// Once IsMine is false, Finish is ignored and logged: the work may have left its loop only
	// because it had to stop. Its saves count, and the next call finds the end again.
	Finish()

	// ReportLoad reports the shard's load for balancing, in a unit common to the group.
	ReportLoad(load float64)

	// ReportLag reports by how many offsets the work is behind. A negative lag counts as 0.
	ReportLag(lag int64)

	// ReportTimeLag reports how far the work is behind in time. A negative lag counts as 0.
	// The value stands until the next call, so report 0 after catching up.
	ReportTimeLag(lag time.Duration)
}
