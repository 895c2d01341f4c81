/* Fixed limits of both HTTP ports. Other limits are configuration keys (admin.*, workers.*). */
#ifndef SERVER_HTTP_LIMITS_H
#define SERVER_HTTP_LIMITS_H

enum {
    /* Items on a page, and offsets that one request sets. More are answered with status 400. */
    HTTP_PAGE_ITEMS = 500,
    /* A longer answer leaves in pieces of this size. A request or an answer that takes more memory
     * is large, and counts for workers.queued.max.bytes. */
    HTTP_PIECE_BYTES = 32 << 10,
    /* A longer body is parsed by a chore. */
    HTTP_SHORT_BODY_BYTES = 1024,
    /* Lists and objects of a body that lie within each other. More are answered with status 400. */
    HTTP_JSON_DEPTH = 16,
    /* The same for the items of one list or object, and for the bytes of one text or number. The
     * library copies either as a whole, and cannot pause meanwhile. */
    HTTP_JSON_ITEMS = 16000,
    HTTP_JSON_VALUE_BYTES = 256 << 10,
    /* While all connections of a port are in use, one whose request has not arrived is closed after
     * this time. The request of a health probe arrives at once. */
    HTTP_SILENT_MS = 100,
    /* TLS needs some round trips first, so it gets this time. An address with more connections than
     * HTTP_FEW_CONNECTIONS does not, or it could keep the port full with unfinished handshakes.
     * That number is lower if the addresses could otherwise keep more than half of the port.
     * If it has more handshakes than that under way, further ones wait behind those of others. */
    HTTP_SHAKING_MS = 2000,
    HTTP_FEW_CONNECTIONS = 4,
    /* At a port with TLS or logins, such an address gets less than HTTP_SILENT_MS if the
     * connections that wait in the kernel could not all have their turn in this time. */
    HTTP_BACKLOG_MS = 500,
    /* The part of a port's connections that may wait for the check of a password or a token. One
     * address gets half of that. Further such requests are answered with status 503, unless they
     * can take the place of one from an address that has more. */
    HTTP_LOGINS_PERCENT = 50,
    /* A holder (places.h) gets a place only while it has fewer than so many times the
     * free ones. So it can take three quarters, and a second one three quarters of the rest. */
    HTTP_PLACES_PER_FREE = 3,
    /* The size of http.tokens.file. Of a longer one, no token counts. */
    HTTP_TOKENS_BYTES = 256 << 10,
    /* Of the connections that an address must leave to others, it may use so many to hear status
     * 429. Further ones are closed at once, because silent ones would fill the port. */
    HTTP_EXCESS_PERCENT = 25,
    /* Bytes of a request's path in the log. The rest is cut off. */
    HTTP_LINE_BYTES = 1024,
};

#endif
