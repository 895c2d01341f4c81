/* The label of a Kafka consumer without a name: CLIENT-ID@HOST#END-OF-ID. rosterctl and the web UI
 * leave out the last part unless it is needed. The owner history stores labels, so another form
 * needs a feature level. */
#ifndef SERVER_CORE_STATE_GROUP_MEMBER_LABEL_H
#define SERVER_CORE_STATE_GROUP_MEMBER_LABEL_H

#include "rpc/base/span.h"

struct member;

struct member_label {
    char text[1024];
};

/* Empty if the client id is. */
[[nodiscard]] struct span member_label_of(struct span client_id,
                                          struct span client_host,
                                          struct span member_id,
                                          struct member_label *room);
/* Empty if the member has a name, a process or no client id. */
[[nodiscard]] struct span member_label(const struct member *member, struct member_label *room);

#endif
