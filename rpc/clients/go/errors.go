package roster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"reflect"
)

// These errors may be wrapped, so test for them with [errors.Is].
var (
	// ErrShardLost means that the work must stop, because the shard or the lease is lost.
	// Work that returns it, even wrapped, is not reported as failing.
	ErrShardLost = errors.New("roster: the shard is lost")

	// ErrInvalidOffset means that Save got a value that the cluster cannot store.
	ErrInvalidOffset = errors.New("roster: invalid offset")

	// ErrOffsetRejected means that the cluster has rejected a saved offset, for example because it
	// is below the committed one.
	ErrOffsetRejected = errors.New("roster: the offset was rejected")

	// ErrNameTaken means that another worker has joined with the same Name.
	ErrNameTaken = errors.New("roster: another worker has taken this worker's name")

	// ErrNoOwner means that a lookup has found no owner.
	ErrNoOwner = errors.New("roster: the shard has no owner")

	// ErrNotOwner means that a hold has failed, or that a routed call has not reached the owner.
	// It has had no effect.
	ErrNotOwner = errors.New("roster: not the owner")

	// ErrSyncConflict means that the topic's shards changed during each attempt of SyncShards.
	ErrSyncConflict = errors.New("roster: the shards have changed meanwhile")

	// ErrUnavailable means that no leader has responded. The outcome of the request is unknown.
	ErrUnavailable = errors.New("roster: no leader has responded")

	// ErrUnauthenticated means that the credentials are missing, wrong or unreadable.
	ErrUnauthenticated = errors.New("roster: not authenticated")

	// ErrPermissionDenied means that the credentials do not permit the request.
	ErrPermissionDenied = errors.New("roster: permission denied")
)

// isInterruption reports whether the work's error only says that it had to stop. Unlike errors.Is,
// it requires that of each joined error, so that a lost shard does not hide another failure.
func isInterruption(ctx context.Context, err error) bool {
	for cause := err; cause != nil; cause = errors.Unwrap(cause) {
		if reflect.TypeOf(cause) != joinType {
			continue
		}
		for _, part := range cause.(interface{ Unwrap() []error }).Unwrap() {
			if !isInterruption(ctx, part) {
				return false
			}
		}
	}
	return errors.Is(err, ErrShardLost) || errors.Is(err, ctx.Err())
}

// joinType tells errors.Join from fmt.Errorf("%w: %w", kind, cause), which is a single error.
var joinType = reflect.TypeOf(errors.Join(ErrShardLost, ErrShardLost))

// Error describes a request that has failed. Get it with [errors.As].
type Error struct {
	StatusCode int    // the HTTP status
	Name       string // Roster's name for the error, such as "UNKNOWN_MEMBER_ID"; may be empty
	Message    string
}

// Error returns the status and the message.
func (e *Error) Error() string {
	return fmt.Sprintf("%d: %s", e.StatusCode, e.Message)
}

// Is lets [errors.Is] match this package's error variables.
func (e *Error) Is(target error) bool {
	switch target {
	case ErrUnavailable:
		return e.StatusCode == http.StatusServiceUnavailable
	case ErrUnauthenticated:
		return e.StatusCode == http.StatusUnauthorized
	case ErrPermissionDenied:
		return e.StatusCode == http.StatusForbidden
	case ErrNameTaken:
		return e.Name == "FENCED_INSTANCE_ID"
	case ErrSyncConflict:
		return e.Name == "INVALID_UPDATE_VERSION"
	}
	return false
}
