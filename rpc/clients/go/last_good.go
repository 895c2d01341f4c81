package roster

import (
	"fmt"
	"log/slog"
	"sync"
)

// lastGood keeps a credential for the times at which its file or provider fails.
type lastGood[T comparable] struct {
	sync.Mutex
	value     T // the zero value until there has been a good one
	isFailing bool
}

func (l *lastGood[T]) latest() T {
	l.Lock()
	defer l.Unlock()
	return l.value
}

// update takes the result of loading the credential, and returns the one to use. It fails only if
// there has never been a good one. Otherwise it warns once for each run of failures.
func (l *lastGood[T]) update(value T, err error, what string, log *slog.Logger) (T, error) {
	l.Lock()
	defer l.Unlock()
	var none T
	switch {
	case err == nil:
		l.value = value
		l.isFailing = false
	case l.value == none:
		return none, fmt.Errorf("%w: %w", errCredentials, err)
	case !l.isFailing:
		l.isFailing = true
		log.Warn("using the last good "+what, "error", err)
	}
	return l.value, nil
}
