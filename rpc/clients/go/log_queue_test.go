package roster

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
)

// blockedLog takes no line until it is opened.
type blockedLog struct {
	opened chan struct{}
	text   strings.Builder
}

func (b *blockedLog) Write(line []byte) (int, error) {
	<-b.opened
	return b.text.Write(line)
}

func TestTheLogDropsAndCountsWhatExceedsItsQueue(t *testing.T) {
	for _, count := range []int{maxQueuedLines, maxQueuedLines + 1} {
		log := &blockedLog{opened: make(chan struct{})}
		queue := &logQueue{target: slog.New(slog.NewTextHandler(log, nil))}
		for number := 1; number <= count; number++ {
			queue.logger().With("number", number).Info("a line")
		}
		queue.flush() // It gives up.
		emptied := queue.emptied
		close(log.opened)
		<-emptied

		text := log.text.String()
		hasLast := strings.HasSuffix(text, fmt.Sprintf("number=%d\n", maxQueuedLines))
		if !hasLast || strings.Count(text, "a line") != maxQueuedLines {
			t.Errorf("of %d lines, others than the first were written", count)
		}
		if strings.Contains(text, `blocked" count=1`+"\n") != (count > maxQueuedLines) {
			t.Errorf("of %d lines, the dropped ones are not counted rightly", count)
		}
	}
}
