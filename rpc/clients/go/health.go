package roster

import (
	"fmt"
	"net/http"
	"path"
)

// HealthHandler serves the probes /readyz and /livez, under any prefix, with 200 or 503.
// A worker is ready as its [Status] says, and live unless Run has failed. An outage of Roster
// changes neither. Other paths get 404.
func (w *Worker) HealthHandler() http.Handler {
	return http.HandlerFunc(func(response http.ResponseWriter, r *http.Request) {
		status := w.Status()
		var passes bool
		switch path.Base(r.URL.Path) {
		case "readyz":
			passes = status.Ready
		case "livez":
			passes = status.State != StateFailed
		default:
			http.NotFound(response, r)
			return
		}
		if !passes {
			response.WriteHeader(http.StatusServiceUnavailable)
		}
		fmt.Fprintln(response, status.State)
	})
}
