#include "server/admin/routes/worst_first.h"

#include "rpc/kafka/errors.h"
#include "server/http/exchange.h"
#include "server/http/respond.h"

bool worst_first_check_query(struct exchange *exchange)
{
    struct span sort = exchange->query.sort;
    if (span_is_null(sort) || span_equal(sort, SPAN_LITERAL("health"))) {
        return true;
    }
    respond_error(exchange, 400, KAFKA_INVALID_REQUEST, "The parameter \"sort\" must be health.");
    return false;
}

struct worst_first worst_first_begin(struct exchange *exchange)
{
    const struct query *query = &exchange->query;
    struct worst_first list = {
        .start = {.place = query->after[0], .rank = query->after[1]},
        .capacity = query->limit + 1,
    };
    for (int rank = 0; rank < WORST_FIRST_RANKS; rank++) {
        list.places[rank] = arena_alloc(&exchange->arena, (size_t)list.capacity * sizeof(uint64_t));
    }
    return list;
}

void worst_first_offer(struct worst_first *list, uint64_t place, enum severity severity)
{
    list->total++;
    uint64_t rank = SEVERITY_ERROR - severity;
    bool is_on_earlier_page =
        rank < list->start.rank || (rank == list->start.rank && place < list->start.place);
    if (!is_on_earlier_page && list->counts[rank] < list->capacity) {
        list->places[rank][list->counts[rank]++] = place;
    }
}

bool worst_first_get(const struct worst_first *list, int32_t index, struct ranked_item *item)
{
    for (uint64_t rank = 0; rank < WORST_FIRST_RANKS; rank++) {
        if (index < list->counts[rank]) {
            *item = (struct ranked_item){.place = list->places[rank][index], .rank = rank};
            return true;
        }
        index -= list->counts[rank];
    }
    return false;
}
