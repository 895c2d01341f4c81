/* Fixed limits of both HTTP ports. Other limits are configuration keys (admin.*, workers.*). */
#ifndef SERVER_HTTP_LIMITS_H
#define SERVER_HTTP_LIMITS_H

enum {
    /* The request line and the headers together (status 431). This leaves room for a bearer token
     * of LOGIN_TOKEN_BYTES. */
    HTTP_HEAD_BYTES = 40 << 10,
    /* One step reads this much from a connection that has yet to log in. New connections wait for
     * a step of each other one from their address, so these steps must be short. */
    HTTP_ANONYMOUS_READ_BYTES = 4 << 10,
    /* The turn of one client in a port's run queue (run_queue.h). */
    HTTP_TURN_US = 1000,
    /* While both have work, connections that have logged in get this many times as much time as
     * the others. */
    HTTP_LOGGED_IN_WEIGHT = 3,
    /* A handshake and a login take fewer steps than HTTP_LOGIN_STEPS, unless the token is large.
     * Further ones count as a flood (flood_log.h). */
    HTTP_LOGIN_STEPS = 12,
    /* Items on a page, and offsets that one request sets. More get status 400. */
    HTTP_PAGE_ITEMS = 500,
    /* A longer response leaves in chunks of this size. A request or a response that takes more
     * memory is large, and counts for workers.queued.max.bytes. */
    HTTP_CHUNK_BYTES = 32 << 10,
    /* Each chunk of a forwarded response takes a round trip, so those of a backup are larger. */
    HTTP_BACKUP_CHUNK_BYTES = 512 << 10,
    /* A deposed leader has between one and two such periods to respond to forwarded requests. */
    HTTP_DEPOSED_MS = 100,
    /* A longer body is parsed by a task. */
    HTTP_SHORT_BODY_BYTES = 1024,
    /* Lists and objects of a body that lie within each other. More get status 400. */
    HTTP_JSON_DEPTH = 16,
    /* The same for the items of one list or object, and for the bytes of one text or number. A
     * lookup of a key, or the conversion of a number, cannot yield. */
    HTTP_JSON_ITEMS = 16000,
    HTTP_JSON_VALUE_BYTES = 256 << 10,
    /* Escapes and non-ASCII characters in one body. yyjson cannot yield, and each takes it as long
     * as dozens of other bytes. No body of up to 1 MiB has more. */
    HTTP_JSON_SLOW_CHARACTERS = 512 << 10,
    /* The body of a sync, whatever the port's request.max.bytes. It holds the longest listing of a
     * stream, even if all its names have the maximum length (status 413). */
    HTTP_SYNC_BODY_BYTES = 16 << 20,
    /* In place of HTTP_JSON_ITEMS, the arrays, objects and items of a sync's whole body. */
    HTTP_SYNC_JSON_VALUES = 150000,
    /* On a port without queued.max.bytes, a large sync is rejected while other requests and
     * responses take this much memory (status 503). */
    HTTP_SYNC_QUEUED_BYTES = 256 << 20,
    /* While all connections of a port are in use, one whose request has not arrived is closed after
     * this time. The request of a health probe arrives at once. */
    HTTP_IDLE_MS = 100,
    /* The same for TLS, which needs several round trips. A network with more than
     * HTTP_FEW_CONNECTIONS does not get this time, or it could fill the port with unfinished
     * handshakes. The number is lowered if all networks together could keep more than half of the
     * port. Handshakes of a network beyond that number get low priority. */
    HTTP_HANDSHAKE_MS = 2000,
    HTTP_FEW_CONNECTIONS = 4,
    /* With TLS or authentication, such a network gets less than HTTP_IDLE_MS if the accept
     * backlog could not otherwise drain within this time. */
    HTTP_BACKLOG_MS = 500,
    /* The part of a port's connections that may wait for the check of a password or a token. One
     * address gets half of that. Further such requests get status 503, unless they
     * can take the place of one from an address that has more. */
    HTTP_LOGINS_PERCENT = 50,
    /* The lower limit for a password that is known to be wrong. Such a request never takes the
     * place of another. */
    HTTP_WRONG_LOGINS_PERCENT = 25,
    /* A client gets an in-flight slot (inflight.h) only while it has fewer than this many times the
     * free slots. So it can take three quarters, and a second client three quarters of the rest. */
    HTTP_SLOTS_PER_FREE = 3,
    /* The size of http.tokens.file. Of a longer one, no token counts. */
    HTTP_TOKENS_BYTES = 256 << 10,
    /* Of the connections reserved for other addresses, an address may use this percentage to
     * receive status 429, or to log in (address_limit.h). It gets no further ones, because idle
     * ones would fill the port. */
    HTTP_EXCESS_PERCENT = 25,
    /* Bytes of a request's path in the log. The rest is cut off. */
    HTTP_LINE_BYTES = 1024,
};

#endif
