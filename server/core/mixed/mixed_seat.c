#include "server/core/consumer/consumer_seat.h"
#include "server/core/live/seat.h"
#include "server/core/mixed/mixed.h"

void mixed_seat_expect(struct coordinator *c, struct seat *seat, const struct member *member)
{
    if (!deadline_is_set(&seat->share->revoke_due)) {
        consumer_seat_expect(c, seat, c->now_ms + member->rebalance_timeout_ms);
    }
}

void mixed_seat_came(struct coordinator *c, struct seat *seat)
{
    deadline_clear(&c->deadlines, &seat->share->revoke_due);
}
