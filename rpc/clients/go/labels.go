package roster

// Checks a worker's labels, so that a mistake shows before the worker joins.

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

const (
	maxLabels         = 64
	maxLabelBytes     = 127
	maxLabelListBytes = 1024 // with commas between the labels
)

func validateLabels(labels []string) error {
	if len(labels) > maxLabels || len(strings.Join(labels, ",")) > maxLabelListBytes {
		return fmt.Errorf("roster: a worker can have at most %d labels, of %d bytes in all",
			maxLabels, maxLabelListBytes)
	}
	isSeparator := func(r rune) bool { return r <= ' ' || r == 0x7f || r == ',' }
	for _, label := range labels {
		hasLegalSize := label != "" && len(label) <= maxLabelBytes
		if !hasLegalSize || !utf8.ValidString(label) || strings.ContainsFunc(label, isSeparator) {
			return fmt.Errorf("roster: the label %q must have 1 to %d bytes without a space or a comma",
				label, maxLabelBytes)
		}
		if strings.HasPrefix(label, "rack=") {
			return fmt.Errorf("roster: the label %q comes from Worker.Rack; set that instead", label)
		}
	}
	return nil
}
