/* The fields about requirements, labels and standbys that several routes share. Each is left out
 * where it does not apply. None of these functions yields. */
#ifndef SERVER_ADMIN_ROUTES_PLACEMENT_FIELDS_H
#define SERVER_ADMIN_ROUTES_PLACEMENT_FIELDS_H

#include "rpc/base/buf.h"
#include "server/admin/offers.h"

/* Adds "requires". */
void placement_fields_set_requires(struct buf *out, const struct topic *topic, int32_t partition);
/* Adds "missing_labels" for a result of offers_missing(). */
void placement_fields_set_missing(struct buf *out, const struct offers *offers, uint64_t missing);
/* Adds "labels" for a member's label list. */
void placement_fields_set_labels(struct buf *out, struct span list);
/* Adds "standby_members" if the group wants any. Returns how many members it has read. */
int32_t placement_fields_set_standbys(struct buf *out,
                                      const struct group_slot *slot,
                                      uint64_t topic,
                                      int32_t partition);

#endif
