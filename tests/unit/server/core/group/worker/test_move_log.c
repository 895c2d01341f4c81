/* The leader's log of moves, when there are more than it may write (request/move_log.h). */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "rpc/kafka/codec.h"
#include "tests/unit/server/core/group/worker/service.h"

constexpr int32_t SHARDS = 3000;

static struct {
    int64_t named, omitted; /* shards */
    int32_t lines, late_lines;
} seen;

static void count_line(const char *line)
{
    const char *omitted = strstr(line, "shard_moves_omitted count=");
    if (omitted != nullptr) {
        seen.omitted += strtol(strchr(omitted, '=') + 1, nullptr, 10);
    }
    if (strncmp(line, "shards_owned", 12) != 0 && strncmp(line, "shards_released", 15) != 0) {
        return;
    }
    seen.lines++;
    seen.late_lines += strstr(line, " ago_ms=") != nullptr;
    for (const char *at = strchr(line, '/'); at != nullptr; at = strchr(at + 1, '/')) {
        seen.named++;
    }
}

static void join_and_leave(struct span id)
{
    struct worker_heartbeat_request *request =
        codec_new(&fixture.arena, worker_heartbeat_request_schema(), 1);
    request->group_id = SPAN_LITERAL("g");
    request->member_id = id;
    request->topics = &SPAN_LITERAL("t");
    request->topics_count = 1;
    const struct worker_heartbeat_response *response =
        fixture_request(WORKER_REQUEST_WorkerHeartbeat, 0, request);
    cr_assert_eq(response->shards_count, SHARDS);
    fixture_request(WORKER_REQUEST_WorkerLeave, 0,
                    &(struct worker_leave_request){.group_id = SPAN_LITERAL("g"), .member_id = id});
}

Test(move_log, each_move_is_named_or_counted, .init = service_init, .fini = fixture_close)
{
    fixture.harness.log = count_line;
    fixture_create_long(SHARDS, 240);
    int64_t began_ms = fixture.harness.now_ms;
    for (int i = 0; i < 5; i++) {
        join_and_leave(span_of(&"ABCDE"[i], 1));
    }
    fixture_wait(1000);
    cr_assert_leq(seen.lines, 8 + (fixture.harness.now_ms - began_ms) * 80 / 1000);

    fixture_wait(MINUTE_MS);
    cr_assert(seen.omitted > 0 && seen.late_lines > 0);
    cr_assert_eq(seen.named + seen.omitted, 10 * SHARDS);
}
