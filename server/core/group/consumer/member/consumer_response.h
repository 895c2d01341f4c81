/* Builds and sends ConsumerGroupHeartbeat responses. */
#ifndef SERVER_CORE_GROUP_CONSUMER_MEMBER_CONSUMER_RESPONSE_H
#define SERVER_CORE_GROUP_CONSUMER_MEMBER_CONSUMER_RESPONSE_H

#include "server/core/request/coordinator_private.h"

/* Includes the member's assignment if [has_assignment]. May first wait for a read barrier. */
void consumer_response(struct coordinator *c,
                       struct request *req,
                       const struct group *group,
                       const struct member *member,
                       bool has_assignment);

/* Responds to a leave (member epoch -1 or -2). */
void consumer_respond_left(struct coordinator *c, struct request *req);
/* Also accepts worker heartbeats. [text] is the error message, or SPAN_NULL. */
void consumer_respond_error(struct coordinator *c,
                            struct request *req,
                            int16_t error,
                            struct span text);

#endif
