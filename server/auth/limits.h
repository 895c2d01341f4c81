/* The limits of logins. config.def has those that an operator can change. */
#ifndef SERVER_AUTH_LIMITS_H
#define SERVER_AUTH_LIMITS_H

enum {
    /* A login with more is rejected. */
    LOGIN_PASSWORD_BYTES = 1024,
    LOGIN_SCRAM_BYTES = 2048, /* of one message */
    LOGIN_NONCE_BYTES = 256,  /* of a client */
    LOGIN_TOKEN_BYTES = 32768,
    /* A larger request that interrupts a SASL exchange is not decoded and gets no response. */
    LOGIN_EARLY_REQUEST_BYTES = 4096,

    /* A login that waits this long for state, keys or the thread is LOGIN_UNDECIDED. */
    LOGIN_WAIT_MS = 5000,
    /* If a node cannot confirm in this time that its state is current, it uses its local state. It
     * then accepts valid credentials, but rejects none. */
    LOGIN_READ_INDEX_MS = 1000,
    /* A connection may log in again this often at most: ILLEGAL_SASL_STATE. */
    LOGIN_REAUTH_MS = 1000,
    /* A connection stays open so long after its rejection. kafka-python drops a response that it
     * reads together with the connection's end, and would never tell of a wrong password. */
    LOGIN_LINGER_MS = 100,

    LOGIN_CACHE_ENTRIES = 20000, /* in each of the two caches; the oldest is evicted */
    LOGIN_BATCH = 50,            /* logins advanced or sessions closed in one iteration */

    /* scram.bootstrap.file. With more, the node does not start. */
    LOGIN_BOOTSTRAP_CREDENTIALS = 20,
    LOGIN_BOOTSTRAP_FILE_BYTES = 65536,

    /* The key set of OAUTHBEARER. A larger one is not taken. */
    LOGIN_KEY_SET_BYTES = 1 << 20,
    LOGIN_KEYS = 100,
    LOGIN_FETCH_MS = 4000,       /* the longest that a fetch may take */
    LOGIN_FETCH_PAUSE_MS = 2000, /* between the beginnings of two fetches */
};

#endif
