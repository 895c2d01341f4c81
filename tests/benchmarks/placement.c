/* Times the computation of a target for 100,000 shards and 1,000 workers, with and without
 * requirements and standbys (README.md). */
#include <stdio.h>
#include <time.h>

#include "rpc/base/ensure.h"
#include "rpc/kafka/codec.h"
#include "server/core/group/consumer/target/job.h"
#include "tests/unit/server/core/group/worker/service.h"

constexpr int32_t SHARDS = 100'000;
constexpr int32_t MEMBERS = 1000;
constexpr int32_t REGIONS = 10; /* each with and without a GPU, so there are 20 kinds */

struct variant {
    const char *name;
    bool has_requirements;
    bool has_warmups; /* as any stateful service has */
    bool has_capacities;
    bool has_standbys;
};

static double longest_ms;

static double now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (double)now.tv_sec * 1e3 + (double)now.tv_nsec / 1e6;
}

/* The linker's names: see CMakeLists.txt. */
// NOLINTBEGIN(bugprone-reserved-identifier)
void __real_job_assign(struct job *job);
void __wrap_job_assign(struct job *job);

void __wrap_job_assign(struct job *job)
{
    double began_ms = now_ms();
    __real_job_assign(job);
    double took_ms = now_ms() - began_ms;
    longest_ms = took_ms > longest_ms ? took_ms : longest_ms;
}
// NOLINTEND(bugprone-reserved-identifier)

static struct span format(const char *prefix, int32_t number, const char *suffix)
{
    char text[64];
    snprintf(text, sizeof text, "%s%d%s", prefix, number, suffix);
    return arena_copy(&fixture.arena, span_from_cstr(text));
}

/* One in four shards needs a GPU. The kinds alternate, as those of real tenants would. */
static void create_shards(const struct variant *variant, int32_t first, int32_t count)
{
    struct shard_names_request request = {
        .topic = SPAN_LITERAL("t"),
        .create = fixture_names(first, count),
        .create_count = count,
        .weight = -1,
        .requirements = arena_alloc(&fixture.arena, (size_t)count * sizeof *request.requirements),
        .requirements_count = variant->has_requirements ? count : 0,
    };
    for (int32_t i = 0; i < request.requirements_count; i++) {
        request.requirements[i].labels =
            format("r", i % REGIONS, i / REGIONS % 4 == 0 ? ",gpu" : "");
    }
    const struct shard_names_response *response =
        fixture_request(SHARD_REQUEST_ShardNames, 0, &request);
    ensure(response->error_code == 0);
}

static void join(const struct variant *variant, int32_t member)
{
    static struct span topic = {(const uint8_t *)"t", 1};
    struct worker_heartbeat_request *request =
        codec_new(&fixture.arena, worker_heartbeat_request_schema(), 1);
    request->group_id = SPAN_LITERAL("g");
    request->member_id = format("w", member, "");
    request->topics = &topic;
    request->topics_count = 1;
    request->session_timeout_ms = 10 * MINUTE_MS;
    request->wait_ms = 0;
    request->labels = format("r", member % REGIONS, member / REGIONS % 2 == 0 ? ",gpu" : "");
    request->rack = format("rack", member % 3, "");
    request->prepare_timeout_ms = variant->has_warmups ? MINUTE_MS : 0;
    request->capacity = variant->has_capacities ? 1 + member % 4 : 1;
    request->standby_version = variant->has_standbys ? 1 : 0;
    fixture_begin(WORKER_REQUEST_WorkerHeartbeat, 0, request);
}

/* Returns the time of the longest job that is due. */
static double time_jobs(void)
{
    fixture_wait(2000);
    double ms = longest_ms;
    longest_ms = 0;
    return ms;
}

static void run(const struct variant *variant)
{
    service_init();
    create_shards(variant, 0, 1);
    for (int32_t i = 0; i < MEMBERS; i++) {
        join(variant, i);
    }
    time_jobs();
    fixture_set(GROUP_SETTING_STANDBYS, variant->has_standbys ? 1 : -1);
    fixture_policy((struct group_policy_request){.kind = POLICY_PAUSE, .all = true});
    for (int32_t first = 0; first < SHARDS; first += LIMIT_SHARD_NAMES) {
        create_shards(variant, first, LIMIT_SHARD_NAMES);
    }
    time_jobs();

    fixture_policy(
        (struct group_policy_request){.kind = POLICY_PAUSE, .all = true, .removes = true});
    double first_ms = time_jobs();
    join(variant, MEMBERS);
    printf("%-42s %8.1f %8.1f\n", variant->name, first_ms, time_jobs());
    fixture_close();
}

int main(void)
{
    static const struct variant variants[] = {
        {.name = "plain"},
        {.name = "requirements", .has_requirements = true},
        {.name = "warm-ups", .has_warmups = true},
        {.name = "warm-ups, requirements", .has_warmups = true, .has_requirements = true},
        {.name = "capacities", .has_capacities = true},
        {.name = "capacities, requirements", .has_capacities = true, .has_requirements = true},
        {.name = "warm-ups, standbys", .has_warmups = true, .has_standbys = true},
    };
    printf("%-42s %8s %8s\n", "CPU ms", "first", "a join");
    for (size_t i = 0; i < sizeof variants / sizeof *variants; i++) {
        run(&variants[i]);
    }
    return 0;
}
