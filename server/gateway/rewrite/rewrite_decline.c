/* DescribeLogDirs and ListTransactions at a listener. A Roster node has neither, but the requests
 * must succeed, because admin clients send them to every broker and merge the results. */
#include "server/gateway/rewrite/rewrite_message.h"

enum rewrite_step rewrite_decline(struct rewrite *rewrite)
{
    struct wire wire = rewrite_message_begin_response(rewrite);
    buf_put_be32(&rewrite->out, 0); /* throttle_time_ms */
    if (rewrite->header.api_key == REWRITE_DESCRIBE_LOG_DIRS) {
        if (wire.version >= 3) {
            buf_put_be16(&rewrite->out, KAFKA_NONE);
        }
        wire_write_count(&wire, 0, &rewrite->out); /* results */
    } else {
        buf_put_be16(&rewrite->out, KAFKA_NONE);
        wire_write_count(&wire, 0, &rewrite->out); /* unknown_state_filters */
        wire_write_count(&wire, 0, &rewrite->out); /* transaction_states */
    }
    wire_write_end(&wire, &rewrite->out);
    frame_end_response(&rewrite->out, 0);
    return REWRITE_RESPOND;
}
