package roster

import (
	"errors"
	"fmt"
	"testing"
)

func TestAllErrorsShareOneRoot(t *testing.T) {
	for _, err := range []error{
		ErrShardLost, ErrInvalidPosition, ErrOffsetRejected, ErrNoOwner, ErrNotOwner,
		ErrUnavailable, ErrAuthentication, ErrAuthorization, ErrNameTaken, ErrSyncConflict,
		&RequestError{StatusCode: 400},
	} {
		if !errors.As(fmt.Errorf("wrapped: %w", err), new(Error)) {
			t.Errorf("%q is not an Error", err)
		}
	}
}

func TestTheNameChoosesTheErrorBeforeTheStatus(t *testing.T) {
	for _, test := range []struct {
		status int
		name   string
		want   Error
	}{
		{400, "INVALID_REQUEST", errRequestFailed},
		{401, "", ErrAuthentication},
		{403, "GROUP_AUTHORIZATION_FAILED", ErrAuthorization},
		{503, "", ErrUnavailable},
		{410, "UNKNOWN_MEMBER_ID", errRequestFailed},
		{410, "FENCED_INSTANCE_ID", ErrNameTaken},
		{409, "INVALID_UPDATE_VERSION", ErrSyncConflict},
		{403, "FENCED_INSTANCE_ID", ErrNameTaken},
	} {
		err := outcome{status: test.status, ErrorName: test.name}.asError()
		if !errors.Is(err, test.want) {
			t.Errorf("%d with %q is %q, want %q", test.status, test.name, errors.Unwrap(err), test.want)
		}
		var failure *RequestError
		if !errors.As(err, &failure) || failure.ErrorName != test.name {
			t.Errorf("%d with %q is no RequestError with that name", test.status, test.name)
		}
	}
}
