/* Asks the group's ledger what has become of the offsets of transactions, and puts that into the
 * log: R30 (transactions). Calls are answered from the facts alone.
 *
 * No row begins another series between an answer and its entry. The mirror would have to write the
 * plain commit before that, and it needs the ward's lock. */
#include "rpc/errors.h"
#include "server/gateway/offsets/remote.h"

static bool is_asked(const void *ctx, const struct group *group, const struct offset_row *row)
{
    const enum learn_scope *scope = ctx;
    (void)group;
    return offset_row_keeper(row) == KEEPER_PENDING ||
           (offset_row_keeper(row) == KEEPER_KAFKA && *scope == LEARN_KAFKAS);
}

/* Adds what the facts do not say yet. */
static void note(struct portion *news, const struct remote_offset *offset, bool is_stable)
{
    if ((is_stable && offset_row_keeper(offset->row) == KEEPER_PENDING) ||
        (offset->item.is.offset >= 0 && !remote_is_same(offset))) {
        portion_add(news, offset->item);
    }
}

static bool write_news(struct runner *r, struct portion *news, int64_t index, bool is_stable)
{
    portion_order(news);
    struct move_request request = {.group_id = r->ward->name,
                                   .index = index,
                                   .is_stable = is_stable,
                                   .topics = news->topics,
                                   .topics_count = news->topics_count};
    bool is_good =
        news->count == 0 || runner_call(r, CALL_MOVE_LEARN, &request).error_code == KAFKA_NONE;
    portion_clear(news);
    return is_good;
}

/* Leaves the partitions in [asked] that are in an open transaction. */
static bool learn_portion(struct runner *r, struct portion *asked, int64_t index, bool is_stable)
{
    struct remote_offsets offsets;
    struct portion news;
    portion_init(&news);
    portion_order(asked);
    bool is_good = remote_fetch_ledger(r, asked, is_stable, &offsets);
    portion_clear(asked);
    for (struct remote_offset offset; is_good && remote_next(r, &offsets, &offset);) {
        if (offset.row != NULL && offset.error == KAFKA_NONE) {
            note(&news, &offset, is_stable);
        } else if (offset.row != NULL && offset.error == KAFKA_UNSTABLE_OFFSET_COMMIT &&
                   !portion_is_full(asked)) {
            portion_add(asked, offset.item);
        }
        is_good = !portion_is_full(&news) || write_news(r, &news, index, is_stable);
    }
    is_good = is_good && write_news(r, &news, index, is_stable);
    remote_close(&offsets);
    portion_close(&news);
    return is_good;
}

bool learn_offsets(struct runner *r, enum learn_scope scope)
{
    /* Each client that has heard of success has a mark, which was made after Kafka had the offsets.
     * So Kafka's answers cover those up to here. */
    int64_t index = runner_confirm(r);
    bool is_good = index >= 0;
    bool is_open = false;
    struct portion asked;
    portion_init(&asked);
    for (struct portion_walk walk = {.takes = is_asked, .ctx = &scope};
         is_good && !walk.has_ended && errands_taken(r) != NULL;) {
        portion_gather(&asked, r, &walk);
        if (asked.count == 0 || (!walk.has_ended && !portion_is_full(&asked))) {
            is_good = walk.has_ended || runner_rest(r, 1);
            continue;
        }
        is_good = learn_portion(r, &asked, index, true);
        if (is_good && asked.count > 0) {
            is_open = true;
            is_good = learn_portion(r, &asked, index, false);
            portion_clear(&asked);
        }
    }
    portion_close(&asked);
    if (is_open || !is_good) {
        ward_queue(r->mover, r->ward, WARD_LEARN);
    }
    return is_good;
}
