// Package offsets validates what is saved, for both the real shard and the fake one.
package offsets

import (
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"
)

// DefaultTextMaxBytes is the default of the cluster's offset.metadata.max.bytes.
const DefaultTextMaxBytes = 4096

// Validate fails if the cluster could not store the values.
func Validate(offset int64, text string, at time.Time, textMaxBytes int) error {
	if offset < 0 {
		return errors.New("the offset must not be negative")
	}
	if !utf8.ValidString(text) || strings.ContainsRune(text, 0) {
		return errors.New("the text must be UTF-8 without NUL")
	}
	if ms := at.UnixMilli(); ms >= 0 { // The time is stored in front of the text.
		textMaxBytes -= len(fmt.Sprintf("ts=%d ", ms))
	}
	if len(text) > textMaxBytes {
		return fmt.Errorf("the text must have at most %d bytes", textMaxBytes)
	}
	return nil
}
