/* Validation, error messages and records for CreateAcls and DeleteAcls. */
#ifndef SERVER_CORE_ACL_CHANGE_H
#define SERVER_CORE_ACL_CHANGE_H

#include "server/core/request/change_set.h"
#include "server/core/request/coordinator_private.h"

/* Sends an error and returns true if authorization is disabled or [items] exceeds the limit. */
bool acl_change_rejects(struct coordinator *c, struct request *req, int32_t items);
/* Returns the message for a request-level error, or a null span if it has none. */
struct span acl_change_text(int16_t error);

/* Adds the ACL's record and its audit log line to [change_set]. */
void acl_change_add(struct change_set *change_set,
                    int32_t item,
                    const struct acl *acl,
                    bool is_deleted);

#endif
