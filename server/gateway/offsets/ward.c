#include "server/gateway/offsets/ward.h"

#include <stdio.h>
#include <stdlib.h>

#include "server/core/store/editions.h"
#include "server/core/store/key.h"
#include "server/gateway/offsets/errands.h"

enum { LOCK_POLL_MS = 2 };

static bool has_name(const void *item, const void *key)
{
    return span_equal(((const struct ward *)item)->name, *(const struct span *)key);
}

struct ward *ward_hold(struct mover *mover, struct span name)
{
    struct wards *wards = &mover->wards;
    uint64_t hash = key_hash(name);
    struct ward *ward = table_find(&wards->by_name, hash, has_name, &name);
    if (ward == NULL) {
        ward = memory_new(sizeof *ward + name.len);
        if (name.len > 0) {
            memcpy(ward + 1, name.data, name.len);
        }
        ward->name = span_of(ward + 1, name.len);
        ward->number = ++wards->last_number;
        ward->owed_ms = -1;
        table_put(&wards->by_name, hash, ward);
        roll_put(&wards->by_number, ward->number, ward);
    }
    ward->holders++;
    return ward;
}

void ward_release(struct mover *mover, struct ward *ward)
{
    if (--ward->holders == 0) {
        ward_set_owed(mover, ward, -1);
        ward_set_strays(mover, ward, 0, SPAN_EMPTY, SPAN_EMPTY);
        table_remove(&mover->wards.by_name, key_hash(ward->name), ward);
        roll_remove(&mover->wards.by_number, ward->number);
        free(ward);
    }
}

void ward_queue(struct mover *mover, struct ward *ward, unsigned needs)
{
    if (mover->term == 0) {
        return;
    }
    ward->needs |= needs;
    if ((needs & WARD_WRITE) != 0 && ward->owed_ms < 0) {
        ward_set_owed(mover, ward, runners_now_ms(mover));
    }
    if (!ward->is_queued) {
        ward->is_queued = true;
        ward->holders++;
        ward->due_ms = runners_now_ms(mover) + mover->server->config->gateway_mirror_ms;
        TAILQ_INSERT_TAIL(&mover->wards.queue, ward, link);
    }
}

void ward_queue_name(struct mover *mover, struct span name, unsigned needs)
{
    struct ward *ward = ward_hold(mover, name);
    ward_queue(mover, ward, needs);
    ward_release(mover, ward);
}

void ward_queue_group(struct mover *mover, const struct group *group)
{
    bool is_behind =
        mover->server->config->gateway.mirrors && !group_move_is_mirrored(group_move_of(group));
    unsigned needs =
        (is_behind ? WARD_WRITE : 0u) | (group_move_of(group)->transacts ? WARD_LEARN : 0u);
    if (needs != 0) {
        ward_queue_name(mover, group->name, needs);
    }
}

struct ward *ward_next_due(struct mover *mover, int64_t now_ms)
{
    struct ward *ward = TAILQ_FIRST(&mover->wards.queue);
    if (ward == NULL || ward->due_ms > now_ms) {
        return NULL;
    }
    TAILQ_REMOVE(&mover->wards.queue, ward, link);
    ward->is_queued = false;
    return ward;
}

bool ward_lock(struct runner *r)
{
    int64_t until_ms = runners_now_ms(r->mover) + LIMIT_WISH_MS;
    while (r->ward->is_locked) {
        int64_t now_ms = runners_now_ms(r->mover);
        if (now_ms >= until_ms || now_ms >= r->ward->locked_ms + LIMIT_WISH_MS ||
            !runner_rest(r, LOCK_POLL_MS)) {
            return false;
        }
    }
    r->ward->is_locked = true;
    r->ward->locked_ms = runners_now_ms(r->mover);
    return true;
}

void ward_set_owed(struct mover *mover, struct ward *ward, int64_t owed_ms)
{
    mover->counters.groups_behind += (uint64_t)((owed_ms >= 0) - (ward->owed_ms >= 0));
    ward->owed_ms = owed_ms;
}

static void set_text(struct ward_text *text, struct span from)
{
    text->len = from.len < sizeof text->bytes ? from.len : sizeof text->bytes;
    if (text->len > 0) {
        memcpy(text->bytes, from.data, text->len);
    }
}

void ward_set_strays(struct mover *mover,
                     struct ward *ward,
                     int32_t count,
                     struct span client_id,
                     struct span client_host)
{
    mover->counters.groups_strayed += (uint64_t)((count > 0) - (ward->strays > 0));
    ward->strays = count;
    ward->strays_ms = runners_now_ms(mover);
    set_text(&ward->client_id, client_id);
    set_text(&ward->client_host, client_host);
}

bool ward_warn(struct runner *r, const char *event, const char *why, const char *what_to_do)
{
    struct hints *hints = &r->mover->hints;
    struct log_text name;
    char subject[128];
    snprintf(subject, sizeof subject, "%s %.*s", event, (int)strcspn(why, " "), why);
    if (!r->is_void && hint_is_due(hints, runners_now_ms(r->mover), subject, r->ward->name)) {
        log_limited(&hints->rate, LOG_LEVEL_WARN, "%s group=%s why=%s what_to_do=\"%s\"", event,
                    log_text(&name, r->ward->name), why, what_to_do);
    }
    return false;
}

bool ward_warn_of_strays(struct runner *r, const char *event, const char *what_to_do)
{
    struct log_text client_id, host;
    char why[2 * sizeof host.bytes + 64];
    snprintf(why, sizeof why, "members-at-kafka members=%d client_id=\"%s\" host=\"%s\"",
             r->ward->strays, log_text(&client_id, ward_text(&r->ward->client_id)),
             log_text(&host, ward_text(&r->ward->client_host)));
    return ward_warn(r, event, why, what_to_do);
}
