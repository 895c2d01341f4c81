package roster

import (
	"fmt"
	"net/http"
	"strings"
)

// MetricType is the type of a [Metric], as Prometheus names it.
type MetricType string

// The types of metrics.
const (
	MetricGauge   MetricType = "gauge"
	MetricCounter MetricType = "counter" // It counts since the worker was created.
)

// Metric is one of a worker's metrics, with its current value.
type Metric struct {
	Name  string
	Type  MetricType
	Help  string
	Value float64
}

// Metrics returns the worker's metrics, which are those of "rosterctl work", always in the same
// order. [Worker.HealthHandler] serves them. To export them in another way, give each the label
// "group" with the worker's Group.
func (w *Worker) Metrics() []Metric {
	status := w.Status()
	return []Metric{
		gauge("roster_work_ready", "1 if /readyz succeeds.", oneIf(status.Ready)),
		gauge("roster_work_lease_valid", "1 if the lease permits work.", oneIf(status.LeaseValid)),
		gauge("roster_work_shards", "Shards that the worker holds.", status.ShardCount),
		gauge("roster_work_failing_shards", "Shards whose work is failing.", status.FailingShardCount),
		gauge("roster_work_stalled_shards", "Shards whose work is stalled.", status.StalledShardCount),
		counter("roster_work_starts_total", "Times that work on a shard was started.", status.StartCount),
		counter("roster_work_failures_total", "Times that work on a shard failed.", status.FailureCount),
		counter("roster_work_heartbeats_total", "Accepted heartbeats.", status.HeartbeatCount),
		counter("roster_work_request_failures_total", "Heartbeats without a successful response.",
			status.RequestFailureCount),
		counter("roster_work_contact_losses_total", "Times that the lease was not renewed in time.",
			status.ContactLossCount),
	}
}

func gauge(name, help string, value int) Metric {
	return Metric{Name: name, Type: MetricGauge, Help: help, Value: float64(value)}
}

func counter(name, help string, value int64) Metric {
	return Metric{Name: name, Type: MetricCounter, Help: help, Value: float64(value)}
}

func oneIf(condition bool) int {
	if condition {
		return 1
	}
	return 0
}

// labelEscaper has the only three escapes of the text format. The verb %q would write others.
var labelEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

func writeMetrics(response http.ResponseWriter, group string, metrics []Metric) {
	response.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
	labels := `{group="` + labelEscaper.Replace(group) + `"}`
	for _, metric := range metrics {
		fmt.Fprintf(response, "# HELP %s %s\n", metric.Name, metric.Help)
		fmt.Fprintf(response, "# TYPE %s %s\n", metric.Name, metric.Type)
		fmt.Fprintf(response, "%s%s %.0f\n", metric.Name, labels, metric.Value)
	}
}
