package roster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"reflect"
)

// Error is the root of the library's errors: [errors.As] finds one in each of them. Mistakes in a
// configuration, and the errors of a context, are outside of it.
type Error string

// Error returns the message.
func (e Error) Error() string { return string(e) }

// These errors may be wrapped, so test for them with [errors.Is].
const (
	// ErrShardLost means that the work must stop, because the shard or the lease is lost.
	// Work that was told to stop and returns it, even wrapped, is not reported as failing.
	ErrShardLost Error = "roster: the shard is lost"

	// ErrInvalidPosition means that Save got a value that the cluster cannot store.
	ErrInvalidPosition Error = "roster: invalid position"

	// ErrOffsetRejected means that the cluster has rejected a saved offset, for example because it
	// is below the committed one. A rejected finish wraps it too.
	ErrOffsetRejected Error = "roster: the offset was rejected"

	// ErrNameTaken means that another worker has joined with the same Name.
	ErrNameTaken Error = "roster: another worker has taken this worker's name"

	// ErrNoOwner means that a lookup has found no owner.
	ErrNoOwner Error = "roster: the shard has no owner"

	// ErrNotOwner means that a hold has failed, or that a routed call has not reached the owner.
	// It has had no effect.
	ErrNotOwner Error = "roster: not the owner"

	// ErrSyncConflict means that the topic's shards changed during each attempt of SyncShards.
	ErrSyncConflict Error = "roster: the shards have changed meanwhile"

	// ErrUnavailable means that no leader has responded. The outcome of the request is unknown.
	ErrUnavailable Error = "roster: no leader has responded"

	// ErrAuthentication means that the credentials are missing, wrong or unreadable.
	ErrAuthentication Error = "roster: not authenticated"

	// ErrAuthorization means that the credentials do not permit the request.
	ErrAuthorization Error = "roster: not authorized"
)

// errRequestFailed is the root of each RequestError that has no more specific one.
const errRequestFailed Error = "roster: the request has failed"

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

// RequestError describes a request that has failed. Get it with [errors.As].
type RequestError struct {
	StatusCode int    // the HTTP status
	ErrorName  string // Kafka's name for the error, such as "UNKNOWN_MEMBER_ID"; may be empty
	Message    string
}

// Error returns the status and the message.
func (e *RequestError) Error() string {
	return fmt.Sprintf("%d: %s", e.StatusCode, e.Message)
}

// Unwrap returns the [Error] that matches the error's name, or else its status.
func (e *RequestError) Unwrap() error {
	switch e.ErrorName {
	case "FENCED_INSTANCE_ID":
		return ErrNameTaken
	case "INVALID_UPDATE_VERSION":
		return ErrSyncConflict
	}
	switch e.StatusCode {
	case http.StatusUnauthorized:
		return ErrAuthentication
	case http.StatusForbidden:
		return ErrAuthorization
	case http.StatusServiceUnavailable:
		return ErrUnavailable
	}
	return errRequestFailed
}
