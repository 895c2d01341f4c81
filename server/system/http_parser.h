/* An incremental parser for one HTTP/1.1 or 1.0 request (RFC 9112). It does no I/O.
 *
 * To prevent request smuggling, a proxy and the node must agree on where a request ends.
 * Releases of llhttp differ in what they tolerate, so it gets only unambiguous lines: they end in
 * CR LF, have no other control character but tabs, are not folded, and have nothing between a
 * header name and its colon. */
#ifndef SERVER_SYSTEM_HTTP_PARSER_H
#define SERVER_SYSTEM_HTTP_PARSER_H

#include <llhttp.h>

#include "rpc/base/span.h"

enum {
    HTTP_REQUEST_LINE_BYTES = 16 << 10, /* a longer request line gets status 414 */
    HTTP_HEADERS_MAX = 100,             /* more get status 431; Envoy's default is the same */
};

/* The headers that the node looks at. */
enum parser_header {
    HEADER_AUTHORIZATION,
    HEADER_CONTENT_LENGTH,
    HEADER_HOST,
    HEADER_TRANSFER_ENCODING,
    HEADER_CONTENT_TYPE, /* This and the following ones may be repeated. The first value counts. */
    HEADER_EXPECT,
    HEADER_ORIGIN,
    HEADER_SEC_FETCH_SITE,
    HEADER_USER_AGENT,
    HEADER_X_REQUESTED_WITH,
    HEADERS_COUNT
};

/* What parser_next() has found. It borrows from the bytes. */
struct parser_part {
    struct span method, target;
    struct span headers[HEADERS_COUNT]; /* null: the request has none */
    struct span body;
    unsigned status; /* the response status for an invalid request */
    const char *error;
};

enum parser_event {
    PARSER_MORE, /* fewer than head_bytes are left; call again with them and further ones */
    PARSER_HEAD, /* the part has method, target and headers */
    PARSER_BODY, /* it has a chunk of the body */
    PARSER_END,
    PARSER_ERROR /* the part has status and error; the connection must be closed */
};

struct parser {
    llhttp_t lib;
    size_t head_bytes;
    enum { PARSER_IN_HEAD, PARSER_AT_CHUNK, PARSER_IN_CHUNK, PARSER_IN_TRAILER } place;
    size_t checked;     /* bytes of whole lines at the beginning of what is left */
    size_t lines_count; /* of the head so far, with the request line */
    uint64_t data_left; /* of the body, or of its chunk */
    bool keeps_alive;   /* after the head: the client may send another request */
    bool is_complete;
};

/* [head_bytes] limits the request line and the headers together, and each line of a chunked body.
 */
void parser_init(struct parser *parser, size_t head_bytes);
/* Takes what it has read from the front of [bytes]. */
enum parser_event parser_next(struct parser *parser, struct span *bytes, struct parser_part *part);

#endif
