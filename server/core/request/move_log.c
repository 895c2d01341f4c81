#include "server/core/request/move_log.h"

#include <inttypes.h>
#include <stdio.h>

#include "rpc/base/memory.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/state/group/owner_history.h"
#include "server/core/state/topic/shard_names.h"

/* A window's lines fill a quarter of a pipe. Their rate is below that of driver/effect_log.h, and a
 * quarter of what journald accepts by default. */
static constexpr int32_t WINDOW_MS = 100;
static constexpr int32_t WINDOW_LINES = 8;
static constexpr size_t SHARDS_BYTES = 1536; /* a line ends with the shard that exceeds this */
static constexpr size_t QUEUE_BYTES = 4 << 20;

struct move_line {
    struct move_line *next;
    int64_t queued_ms;
    int64_t omitted_after; /* shards that came next, while the queue was full */
    size_t len;
    char text[];
};

static struct move_line *pop(struct move_log *log)
{
    struct move_line *line = log->first;
    log->first = line->next;
    log->bytes -= sizeof *line + line->len;
    return line;
}

void move_log_close(struct move_log *log)
{
    while (log->first != nullptr) {
        free(pop(log));
    }
}

static void push(struct coordinator *c, struct span text)
{
    struct move_log *log = &c->move_log;
    struct move_line *line = memory_new(sizeof *line + text.len + 1);
    line->queued_ms = c->now_ms;
    line->len = text.len;
    memcpy(line->text, text.data, text.len);
    if (log->first == nullptr) {
        log->first = line;
    } else {
        log->last->next = line;
    }
    log->last = line;
    log->bytes += sizeof *line + line->len;
}

static void put(struct buf *line, const char *text)
{
    buf_append(line, text, strlen(text));
}

static void put_field(struct coordinator *c, struct buf *line, const char *key, struct span value)
{
    put(line, key);
    put(line, effect_text(&c->effects, value));
}

static void put_head(struct coordinator *c,
                     struct buf *line,
                     const struct group *group,
                     const struct owner_change *change)
{
    put(line, change->owner_epoch == 0 ? "shards_released" : "shards_owned");
    put_field(c, line, " group=", group->name);
    put_field(c, line, " member=", change->member);
    if (change->owner_epoch != 0) {
        char field[48];
        snprintf(field, sizeof field, " owner_epoch=%" PRIu64, change->owner_epoch);
        put(line, field);
    }
    put(line, " cause=");
    put(line, owner_cause_name(change->cause));
    if (change->trigger.len > 0) {
        put_field(c, line, " caused_by=", change->trigger);
    }
    put(line, " shards=");
}

/* The lines of one change. */
struct lines {
    struct coordinator *c;
    struct buf line;
    size_t head_len;
};

static void end_line(struct lines *lines)
{
    if (lines->line.len > lines->head_len) {
        push(lines->c, buf_span(&lines->line));
        lines->line.len = lines->head_len;
    }
}

/* The names of topics and shards need no escaping. */
static void put_shard(struct lines *lines, const struct topic *topic, int32_t partition)
{
    struct shard_digits digits;
    struct span name = shard_names_of(topic, partition, &digits);
    if (lines->line.len > lines->head_len) {
        put(&lines->line, ",");
    }
    buf_append(&lines->line, topic->name.data, topic->name.len);
    put(&lines->line, "/");
    buf_append(&lines->line, name.data, name.len);
    if (lines->line.len - lines->head_len >= SHARDS_BYTES) {
        end_line(lines);
    }
}

static bool is_full(const struct move_log *log)
{
    return log->bytes >= QUEUE_BYTES;
}

static void put_range(struct lines *lines, struct range range)
{
    struct move_log *log = &lines->c->move_log;
    const struct topic *topic = state_topic_by_id(lines->c->state, range.topic);
    if (topic == nullptr) {
        return; /* the event topic_deleted has ended these ownerships */
    }
    for (int32_t partition = range.first; partition < ranges_end_of(range); partition++) {
        if (is_full(log)) {
            log->last->omitted_after += ranges_end_of(range) - partition;
            return;
        }
        put_shard(lines, topic, partition);
    }
}

void move_log_add(struct coordinator *c,
                  const struct group *group,
                  const struct owner_change *change)
{
    if (c->role == ROLE_FOLLOWING) {
        return;
    }
    struct lines lines = {.c = c, .line = BUF_EMPTY};
    put_head(c, &lines.line, group, change);
    lines.head_len = lines.line.len;
    for (int32_t i = 0; i < change->shards.count; i++) {
        put_range(&lines, change->shards.at[i]);
    }
    end_line(&lines);
    buf_close(&lines.line);
    move_log_tick(c);
}

static void write_line(struct coordinator *c, const struct move_line *line)
{
    int64_t ago_ms = c->now_ms - line->queued_ms;
    if (ago_ms > 0) {
        effects_log(&c->effects, EFFECT_INFO, "%s ago_ms=%" PRId64, line->text, ago_ms);
    } else {
        effects_log(&c->effects, EFFECT_INFO, "%s", line->text);
    }
    if (line->omitted_after > 0) {
        effects_log(&c->effects, EFFECT_INFO, "shard_moves_omitted count=%" PRId64,
                    line->omitted_after);
    }
}

void move_log_tick(struct coordinator *c)
{
    struct move_log *log = &c->move_log;
    if (log->first == nullptr) {
        return;
    }
    if (c->now_ms >= log->window_end_ms) {
        log->window_end_ms = c->now_ms + WINDOW_MS;
        log->window_lines = 0;
    }
    if (log->is_held) {
        return;
    }
    for (; log->first != nullptr && log->window_lines < WINDOW_LINES; log->window_lines++) {
        struct move_line *line = pop(log);
        write_line(c, line);
        free(line);
    }
}
