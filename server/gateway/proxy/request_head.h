/* Parses the start of a request: its header, and acks for Produce. The proxy reads no more than
 * this of a request that it passes through. No I/O. */
#ifndef SERVER_GATEWAY_PROXY_REQUEST_HEAD_H
#define SERVER_GATEWAY_PROXY_REQUEST_HEAD_H

#include "rpc/base/span.h"

struct request_head {
    int16_t key, version;
    int32_t correlation_id;
    bool has_response; /* false for Produce with acks=0 */
};

enum request_head_status { REQUEST_HEAD_READ, REQUEST_HEAD_INCOMPLETE, REQUEST_HEAD_INVALID };

/* [len] is the value of the length prefix, and [bytes] is what has arrived after it, which may be
 * more or less than the request. Takes constant time. */
enum request_head_status request_head_read(struct span bytes,
                                           size_t len,
                                           struct request_head *head);

#endif
