package roster

import (
	"fmt"
	"net/http"
	"path"
)

// HealthHandler serves /readyz, /livez and /metrics, under any prefix. Other paths get 404.
//
// The two probes respond with 200 or 503. A worker is ready as its [Status] says, and live unless
// Run has failed. An outage of Roster changes neither. The body is the worker's state. If its work
// has only ever failed, a second line of /readyz says so.
//
// /metrics has the [Worker.Metrics] in the text format of Prometheus.
func (w *Worker) HealthHandler() http.Handler {
	return http.HandlerFunc(func(response http.ResponseWriter, r *http.Request) {
		switch path.Base(r.URL.Path) {
		case "readyz":
			status := w.Status()
			writeProbe(response, status.State, status.Ready)
			if !status.Ready && status.State != StateFailed && w.readiness.hasOnlyFailed() {
				fmt.Fprintln(response, onlyFailed)
			}
		case "livez":
			state := w.Status().State
			writeProbe(response, state, state != StateFailed)
		case "metrics":
			writeMetrics(response, w.Group, w.Metrics())
		default:
			http.NotFound(response, r)
		}
	})
}

func writeProbe(response http.ResponseWriter, state State, passes bool) {
	if !passes {
		response.WriteHeader(http.StatusServiceUnavailable)
	}
	fmt.Fprintln(response, state)
}
