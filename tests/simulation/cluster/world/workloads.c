#include "tests/simulation/cluster/world/workloads.h"

#include "tests/simulation/cluster/runner/workload_kafka.h"
#include "tests/simulation/cluster/streams/workload_streams.h"
#include "tests/simulation/cluster/workers/worker_set.h"
#include "tests/simulation/cluster/world/selftest.h"

const struct workload *const workloads[] = {
    &workload_kafka, &workload_workers,    &workload_streams,    &workload_serving,
    &workload_smoke, &workload_slow_disks, &workload_slow_links, &workload_reads,
    &workload_disk,  &workload_network};
const size_t workloads_count = sizeof workloads / sizeof workloads[0];
