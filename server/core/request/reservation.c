#include "server/core/request/reservation.h"

void reservation_add(struct reservations *all,
                     struct reservation *reservation,
                     uint64_t account,
                     struct usage more)
{
    if (reservation_size(reservation) == 0) {
        reservation->account = account;
    }
    usage_add(&reservation->usage, more, 1);
    usage_add(&all->total, more, 1);
    usage_ledger_add(&all->by_account, reservation->account, more, 1);
}

void reservation_move(struct reservation *to, struct reservation *from)
{
    *to = *from;
    *from = (struct reservation){0};
}

void reservation_release(struct reservations *all, struct reservation *reservation)
{
    if (reservation_size(reservation) != 0) {
        usage_add(&all->total, reservation->usage, -1);
        usage_ledger_add(&all->by_account, reservation->account, reservation->usage, -1);
        *reservation = (struct reservation){0};
    }
}
