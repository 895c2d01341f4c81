/* The frames and headers around the message bodies that kafka/codec.h reads and writes.
 *
 *   request    size:i32  api_key:i16 api_version:i16 correlation_id:i32 client_id:string
 *              [tagged fields, if the version is flexible]  body
 *   response   size:i32  correlation_id:i32
 *              [tagged fields, if the version is flexible; never for ApiVersions]  body */
#ifndef RPC_KAFKA_FRAME_H
#define RPC_KAFKA_FRAME_H

#include "rpc/base/buf.h"
#include "rpc/base/reader.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/codec.h"

/* The length prefix. */
enum { FRAME_PREFIX_BYTES = 4 };

enum frame_status {
    FRAME_COMPLETE,
    FRAME_INCOMPLETE,
    FRAME_INVALID, /* the size is not positive or above the limit; close the connection */
};

struct frame {
    struct span content; /* FRAME_COMPLETE: the bytes after the prefix */
    size_t missing;      /* FRAME_INCOMPLETE: how many bytes are missing in the frame, or in its
                            prefix if even that is incomplete */
    size_t size;         /* length of the content; 0 while the prefix is incomplete */
};

/* Finds the frame at the beginning of a connection's unread bytes. The next frame starts
 * FRAME_PREFIX_BYTES + size bytes later. The cost does not depend on the number of bytes. */
enum frame_status frame_parse(struct span bytes, size_t size_max, struct frame *frame);

struct request_header {
    int16_t api_key;
    int16_t api_version;
    int32_t correlation_id;
    struct span client_id; /* borrows from the frame; empty if the client sent null */
};

/* Reads a request's header. Afterwards the reader is at the body. [api] becomes NULL if Roster does
 * not serve this API.
 *
 * After CODEC_UNSUPPORTED_VERSION the header's numbers are valid, but the body must not be read.
 * For ApiVersions the caller responds in version 0 with UNSUPPORTED_VERSION and the versions of
 * ApiVersions (KIP-511). Otherwise, and after any other error, it closes the connection. */
enum codec_error frame_read_header(struct reader *reader,
                                   struct request_header *header,
                                   const struct api **api);

/* Appends the prefix and the header of a response. The caller then appends the body and passes the
 * returned position to frame_end_response(). */
size_t frame_begin_response(struct buf *buf,
                            const struct api *api,
                            int version,
                            int32_t correlation_id);
void frame_end_response(struct buf *buf, size_t start);

/* For clients: does the same for a request, which also ends with frame_end_response(). The client
 * id must not be longer than RPC_STRING_BYTES_MAX. */
size_t frame_begin_request(struct buf *buf,
                           const struct api *api,
                           int version,
                           int32_t correlation_id,
                           struct span client_id);
/* For clients: reads the header of a response, behind its prefix. */
enum codec_error frame_read_response_header(struct reader *reader,
                                            const struct api *api,
                                            int version,
                                            int32_t *correlation_id);

#endif
