/* DescribeLogDirs and ListTransactions at a listener. A Roster node has neither, but the requests
 * must succeed, because admin clients send them to every broker and merge the results. */
#include "server/gateway/rewrite/rewrite_message.h"

enum rewrite_step rewrite_decline(struct rewrite *a)
{
    bool is_dirs = a->header.api_key == REWRITE_DESCRIBE_LOG_DIRS;
    struct wire wire = rewrite_message_begin_response(a);
    buf_put_be32(&a->out, 0); /* throttle_time_ms */
    if (!is_dirs || wire.version >= 3) {
        buf_put_be16(&a->out, KAFKA_NONE);
    }
    for (int lists = is_dirs ? 1 : 2; lists > 0; lists--) {
        wire_write_count(&wire, 0, &a->out);
    }
    wire_write_end(&wire, &a->out);
    frame_end_response(&a->out, 0);
    return REWRITE_RESPOND;
}
