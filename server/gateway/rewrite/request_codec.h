/* Encodes a request frame and decodes the matching response frame. No I/O. */
#ifndef SERVER_GATEWAY_REWRITE_REQUEST_CODEC_H
#define SERVER_GATEWAY_REWRITE_REQUEST_CODEC_H

#include "rpc/kafka/frame.h"

struct request_codec {
    const struct api *api;
    int16_t version;
    int32_t correlation_id;
};

/* Appends the frame, with the gateway's client id. */
void request_codec_write(const struct request_codec *codec,
                         const void *request,
                         struct buf *frame,
                         struct yield *yield);
/* [frame] includes the length prefix. On success [*response] is allocated in [arena] and borrows
 * from the frame. A wrong correlation id is CODEC_MALFORMED. */
enum codec_error request_codec_read(const struct request_codec *codec,
                                    struct span frame,
                                    struct arena *arena,
                                    const void **response,
                                    struct yield *yield);

#endif
