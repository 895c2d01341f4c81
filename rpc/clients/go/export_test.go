package roster

import "time"

// SetSlowCallInterval shortens the wait for the warnings of a sync or a callback that hangs.
func (w *Worker) SetSlowCallInterval(interval time.Duration) { w.slowCallInterval = interval }
