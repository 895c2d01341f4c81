/* Reports records that Kafka has deleted before the group read them.
 *
 * Suppose that a group has committed offset 100, and the log now starts at 600. The offsets between
 * them are a *gap*. It is *open* while the committed offset is below the start. A consumer that
 * fetches there applies auto.offset.reset, which by default also skips all remaining records. So
 * the remedy for an open gap is a seek to the start. But a consumer that still advances in the gap
 * had fetched those records before their deletion. A seek would make it drop the only copy.
 *
 * Once the consumer has jumped, nothing in the state shows the loss. The gap is therefore
 * remembered for long enough to raise an alert. One that opens and closes between two polls of
 * Kafka's offsets is missed, because that looks as if the records were read and then deleted. */

#include <stdlib.h>

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "server/admin/health/check.h"

/* For how long a closed gap is reported. The unit is the server's threshold, since a group's lower
 * one would end the finding before its alert fires. */
enum { LINGER_THRESHOLDS = 10 };

struct log_gap {
    int64_t deleted_count; /* offsets, with those of earlier gaps that still linger; 0: no gap */
    int64_t committed;     /* at the last check */
    int64_t start;         /* the last known one while the gap was open */
    int64_t open_ms;       /* when it was last open */
    int64_t advanced_ms;   /* when the offset last rose and stayed below the start; 0: never */
};

static bool is_open(const struct log_gap *gap)
{
    return gap->deleted_count > 0 && gap->committed < gap->start;
}

/* ---- Each shard ---- */

static struct log_gap *add_gap(struct topic_track *topic, int32_t partition)
{
    if (partition >= topic->gaps_count) {
        size_t size = sizeof *topic->gaps;
        topic->gaps = memory_resize(topic->gaps, (size_t)topic->count * size);
        while (topic->gaps_count < topic->count) {
            topic->gaps[topic->gaps_count++] = (struct log_gap){0};
        }
    }
    return &topic->gaps[partition];
}

static bool has_left_topic(const struct check *check, const struct topic_track *topic)
{
    return check->result.members.count > 0 ? !topic->is_subscribed : topic->is_unused;
}

/* Whether there is no more reason to report the gap. Call it before the gap is updated. */
static bool has_ended(const struct check *check,
                      const struct sample *sample,
                      const struct log_gap *gap)
{
    if (sample->raw.committed < 0 || has_left_topic(check, sample->topic)) {
        return true;
    }
    if (is_open(gap)) {
        /* An operator who moves the offset has dealt with the loss. */
        bool has_seek = check->slot->seeks != check->track->seeks;
        return has_seek && sample->raw.committed != gap->committed;
    }
    int64_t linger_ms = LINGER_THRESHOLDS * check->health->settings.threshold_ms;
    return check_elapsed_ms(check, gap->open_ms) >= linger_ms;
}

static bool is_being_read(const struct check *check,
                          const struct sample *sample,
                          const struct log_gap *gap)
{
    if (gap->advanced_ms == 0 || !check_is_present(sample->owner)) {
        return false;
    }
    return check_elapsed_ms(check, gap->advanced_ms) < check->threshold_ms;
}

void check_retention_track(struct check *check, const struct sample *sample)
{
    struct topic_track *topic = sample->topic;
    int64_t committed = sample->raw.committed;
    int64_t start = sample->raw.start;

    /* An unknown start changes nothing, so the finding outlasts an outage of Kafka. */
    bool was_open = false;
    if (sample->partition < topic->gaps_count) {
        struct log_gap *gap = &topic->gaps[sample->partition];
        if (has_ended(check, sample, gap)) {
            *gap = (struct log_gap){0};
        }
        bool has_advanced = committed > gap->committed;
        gap->committed = committed;
        was_open = is_open(gap);
        if (was_open) {
            gap->open_ms = check->track->now_ms;
        }
        if (was_open && has_advanced) {
            gap->advanced_ms = check->track->now_ms;
        }
        if (was_open && is_being_read(check, sample, gap)) {
            check->reads_deleted_records = true;
        }
    }

    if (committed < 0 || committed >= start) {
        return;
    }
    /* Kafka may have a later offset, from a transaction whose outcome is not yet known here. Kafka
     * Streams deletes the records of its repartition topics as soon as it has committed them. */
    if (!was_open && offset_row_authority(sample->row) == AUTHORITY_PENDING) {
        check->has_pending_gaps = true;
        return;
    }
    if (has_left_topic(check, topic)) {
        check->has_gaps_in_left_topics = true;
        return;
    }
    /* A consumer that has read everything may not have committed past an aborted transaction. */
    if (!was_open && start - committed <= ABORTED_LAG_MAX) {
        check->has_small_gaps = true;
        return;
    }

    struct log_gap *gap = add_gap(topic, sample->partition);
    int64_t counted_until = max(committed, gap->start);
    gap->deleted_count += max(start - counted_until, 0);
    gap->committed = committed;
    gap->start = max(gap->start, start);
    gap->open_ms = check->track->now_ms;
}

/* ---- The finding ---- */

/* It covers only one topic, because the user may not be allowed to describe the others. */
static void set_detail(struct finding *finding, const struct log_gap *first, int64_t deleted_count)
{
    if (is_open(first)) {
        finding_set_detail(finding,
                           "the first has the committed offset %lld, but its log starts at %lld",
                           (long long)first->committed, (long long)first->start);
    } else {
        finding_set_detail(finding,
                           "the first had a committed offset below its log's start of %lld, and "
                           "is now at %lld",
                           (long long)first->start, (long long)first->committed);
    }
    finding_append_detail(finding, "up to %lld records of its topic were deleted unread",
                          (long long)deleted_count);
}

/* Adds the topic's open or closed gaps to the finding. Frees them all if none is left. */
static void report_topic(struct check *check, struct topic_track *topic, bool wants_open)
{
    struct finding *finding = &check->findings[FINDING_RECORDS_DELETED];
    const struct log_gap *first = NULL;
    int64_t deleted_count = 0;
    for (int32_t i = 0; i < min(topic->gaps_count, topic->count); i++) {
        const struct log_gap *gap = &topic->gaps[i];
        deleted_count = lag_sum(deleted_count, gap->deleted_count);
        if (gap->deleted_count > 0 && is_open(gap) == wants_open) {
            if (finding->count == 0) {
                first = gap;
            }
            finding->count++;
            check_name_shard(check, FINDING_RECORDS_DELETED, topic->id, i);
        }
        check_step(check, 0);
    }

    if (first != NULL) {
        set_detail(finding, first, deleted_count);
    }
    if (deleted_count == 0) {
        free(topic->gaps);
        topic->gaps = NULL;
        topic->gaps_count = 0;
    }
}

static void report_gaps(struct check *check, bool wants_open)
{
    uint64_t at = 0;
    struct topic_track *topic;
    while ((topic = sorted_array_next(&check->track->topics, &at)) != NULL) {
        report_topic(check, topic, wants_open);
        check_step(check, 0);
    }
}

/* The advice of these findings starts a consumer, which would then skip the records that remain. */
static void warn_of_unreported_gaps(struct check *check, const char *warning)
{
    static const enum finding_code codes[] = {FINDING_STALLED, FINDING_NO_MEMBERS,
                                              FINDING_NO_SUBSCRIBER};
    for (size_t i = 0; i < sizeof codes / sizeof *codes; i++) {
        finding_append_detail(&check->findings[codes[i]], "%s", warning);
    }
}

static enum remedy_id remedy_of_open_gaps(const struct check *check, const struct finding *finding)
{
    if (check->reads_deleted_records) {
        return REMEDY_READS_DELETED;
    }
    /* A consumer resets its offset after a small gap too, so the command must cover those. */
    if (finding->count > FINDING_EXAMPLES || check->has_small_gaps) {
        return REMEDY_WIDELY_DELETED;
    }
    return REMEDY_RECORDS_DELETED;
}

void check_retention(struct check *check)
{
    /* The command names the finding's shards, so closed gaps wait until none is open. */
    struct finding *finding = &check->findings[FINDING_RECORDS_DELETED];
    report_gaps(check, true);
    bool has_open_gaps = finding->count > 0;
    if (has_open_gaps) {
        finding->remedy = remedy_of_open_gaps(check, finding);
        /* An empty log leaves no lag, but the offsets are not at its end. */
        check->findings[FINDING_AT_END].count = 0;
    } else {
        finding->remedy = REMEDY_OFFSET_WAS_RESET;
        report_gaps(check, false);
    }

    /* A topic seems left also if the only consumer that reads it has stopped. */
    bool needs_seek = check->has_gaps_in_left_topics || (check->has_small_gaps && !has_open_gaps);
    if (check->has_pending_gaps) {
        /* A seek would override the transaction, whose records would then be processed twice. */
        warn_of_unreported_gaps(check,
                                "offsets may be below the log's start, so before you start a "
                                "member, let the pending transaction end and check again");
    } else if (needs_seek) {
        warn_of_unreported_gaps(check,
                                "offsets are below the log's start, so before you start a member, "
                                "use `rosterctl group seek` with --to earliest --if-below-start");
    }
}
