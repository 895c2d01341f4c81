/* State quota (state_quota.h) that is reserved for a request or proposal whose records have not
 * been applied yet. */
#ifndef SERVER_CORE_REQUEST_RESERVATION_H
#define SERVER_CORE_REQUEST_RESERVATION_H

#include "server/core/state/usage.h"

/* The zero value is empty. reservation_size() covers all reserved bytes. */
struct reservation {
    uint64_t account; /* the requesting client; 0: the leader itself */
    struct usage usage;
};

/* The totals of all reservations. */
struct reservations {
    struct usage total;
    struct usage_ledger by_account;
};

/* Extends a reservation. [more] must have a positive size. */
void reservation_add(struct reservations *all,
                     struct reservation *reservation,
                     uint64_t account,
                     struct usage more);
/* Transfers a reservation to [to], which must be empty. */
void reservation_move(struct reservation *to, struct reservation *from);
void reservation_release(struct reservations *all, struct reservation *reservation);

static inline int64_t reservation_size(const struct reservation *reservation)
{
    return reservation->usage.stored_size;
}

#endif
