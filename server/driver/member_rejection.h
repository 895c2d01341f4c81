/* Finds the Kafka responses that keep a consumer from joining or committing, and adds them to the
 * node's rejections (system/log/rejections.h). */
#ifndef SERVER_DRIVER_MEMBER_REJECTION_H
#define SERVER_DRIVER_MEMBER_REJECTION_H

#include "server/core/request/request.h"

/* Accepts the response of any API, or NULL. */
void member_rejection_note(const struct request *req, const void *response);

#endif
