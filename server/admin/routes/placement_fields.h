/* The fields about requirements and labels that several routes share. Each is left out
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

#endif
