/* The wire format of the peer handshake, a mutual challenge-response on the shared secret. The
 * proofs cover all fields and a nonce from each side, which prevents replay. An unauthenticated
 * client learns nothing.
 *
 * 1. dialer: opening, which is magic "RLP1", u16 version, u8 purpose, u8 offer, nonce (32)
 * 2. acceptor: its opening
 * 3. dialer, only if TLS was negotiated: preauth token (32), then the TLS handshake
 * 4. dialer: u32 length, u8 0, fields, proof (32)
 * 5. acceptor: u32 length, u8 status, fields if that is 0, proof (32)
 *
 * proof = HMAC-SHA256(secret, direction label, both openings, the TLS channel binding if any, the
 * dialer's message if this is the acceptor's, the bytes before the proof). All numbers are
 * big-endian. The acceptor responds with the secret that the dialer used.
 *
 * The offer has the node's TLS mode and whether it has a certificate (security_params.h). Covering
 * the openings prevents downgrade attacks, and covering the channel binding prevents relaying
 * between two TLS sessions. The preauth token shows which secret the dialer knows, so
 * unauthenticated clients cannot trigger a TLS handshake.
 *
 * The last fields say where the sender cuts a message (peer_message.h): u32 entries, u32 bytes. A
 * later release may append to them, and to the status (peer_status.h). A node ignores the fields
 * that it does not know, so they must be safe to ignore.
 *
 * Pure, except for libcrypto: the caller supplies time and nonces. */
#ifndef RAFTLOG_HELLO_H
#define RAFTLOG_HELLO_H

#include <stdint.h>

#include "raftlog/config_epoch.h"
#include "raftlog/security.h"
#include "rpc/base/buf.h"
#include "rpc/base/span.h"

enum {
    /* [replicated] Nodes with different values cannot form one cluster, not even for an upgrade. */
    HELLO_VERSION = 1,

    HELLO_NONCE_LEN = 32,
    HELLO_PROOF_LEN = 32,
    HELLO_HASH_LEN = 32,
    HELLO_OPENING_LEN = 40,
    HELLO_CLUSTER_ID_MAX = 255,
    HELLO_REGISTRATION_MAX = 16384,
    HELLO_APPENDED_MAX = 4096,
    /* After the length prefix. The other fields and the proof take less than 1,024 bytes. */
    HELLO_MESSAGE_MAX = HELLO_REGISTRATION_MAX + CONFIG_EPOCH_BYTES_MAX + 1024 + HELLO_APPENDED_MAX,
};

enum hello_purpose {
    HELLO_RAFT = 1,    /* libraft's messages, from the dialer to the acceptor */
    HELLO_CONTROL = 2, /* status requests and responses (peer_status.h) */
    HELLO_CHANNEL = 3, /* the application's messages (channel.h) */
    HELLO_PROBE = 4    /* full-size packets and their echoes (mtu_probe.h) */
};

enum hello_role { HELLO_DIALER, HELLO_ACCEPTOR };

enum hello_status {
    HELLO_OK = 0,
    HELLO_MALFORMED, /* not our protocol, or not well-formed */
    HELLO_BAD_VERSION,
    HELLO_BAD_PROOF,      /* another secret, or none */
    HELLO_WRONG_CLUSTER,  /* another cluster id */
    HELLO_WRONG_CONFIG,   /* another list of voters */
    HELLO_UNKNOWN_NODE,   /* there is no node with its id */
    HELLO_WRONG_NODE,     /* the dialer wanted another node */
    HELLO_ID_TAKEN,       /* another node that runs has its id */
    HELLO_OTHER_CLUSTER,  /* the same cluster id, but another identity */
    HELLO_NO_TLS,         /* one node requires TLS, and the other has none */
    HELLO_NO_CERTIFICATE, /* likewise */
    HELLO_BAD_TLS,        /* its handshake has failed */
    HELLO_WRONG_NAME,     /* the dialer's certificate does not name its host */
    HELLO_STATUSES
};
const char *hello_status_text(enum hello_status status);
/* An explanation for the operator, worded to fit the logs of both nodes. */
const char *hello_status_cause(enum hello_status status);

/* How far a node has joined the cluster. startup.h has the transitions. */
enum hello_join_state {
    HELLO_EMPTY = 0,        /* its disk is empty */
    HELLO_BOOTSTRAPPED = 1, /* it has written the first entry, and never started its library */
    HELLO_VOTER = 2,        /* it may vote */
    HELLO_REJOINING = 3,    /* it has lost entries and has not caught up yet, or is a learner */
    HELLO_JOIN_STATES
};

/* The fields of a hello. Spans are borrowed. */
struct hello {
    uint64_t node_id; /* of the sender */
    uint64_t peer_id; /* of the intended receiver */
    uint64_t boot_id; /* random, of this process */
    uint64_t term;
    uint64_t last_index; /* of its log on disk, as libraft counts */
    /* The sender knows that the receiver has stored all entries up to here, and that they are
     * committed. The receiver's log must not be shorter: R18 (lost disks). */
    uint64_t acked_index;
    int64_t wall_ms;
    enum hello_join_state join_state;
    struct span cluster_id;
    struct span registration;
    uint64_t disk;
    uint16_t port; /* where the sender accepts peers */
    struct span host;
    struct span epoch;  /* its record */
    bool has_other_cut; /* set by hello_decode(); the sender cannot replicate with this build */
};

struct hello_offer {
    enum raftlog_tls_mode mode;
    bool has_certificate;
};

struct hello_opening {
    uint16_t version;
    enum hello_purpose purpose;
    struct hello_offer offer;
    uint8_t nonce[HELLO_NONCE_LEN];
};

void hello_encode_opening(const struct hello_opening *opening, uint8_t out[HELLO_OPENING_LEN]);
enum hello_status hello_decode_opening(const uint8_t in[HELLO_OPENING_LEN],
                                       struct hello_opening *opening);

/* What has passed on the connection and goes into the proofs. */
struct hello_transcript {
    uint8_t dialer[HELLO_OPENING_LEN];
    uint8_t acceptor[HELLO_OPENING_LEN];
    struct buf binding; /* of the TLS session; empty without one */
    struct buf message; /* the dialer's, after the length prefix */
};

/* What both nodes derive from the secret and the openings. */
enum hello_key { HELLO_PREAUTH, HELLO_TLS_KEY };
void hello_derive(enum hello_key which,
                  struct span secret,
                  const struct hello_transcript *transcript,
                  uint8_t key[RAFTLOG_KEY_LEN]);

/* Appends the message, length included. With a [status] other than HELLO_OK, [hello] is not
 * used. */
void hello_encode(enum hello_role role,
                  struct span secret,
                  const struct hello_transcript *transcript,
                  enum hello_status status,
                  const struct hello *hello,
                  struct buf *out);

/* Verifies and decodes [message], without its length prefix. [*peer_result] is the status that the
 * peer sent; unless it is HELLO_OK, [hello] stays empty. */
enum hello_status hello_decode(enum hello_role sender,
                               struct span secret,
                               const struct hello_transcript *transcript,
                               struct span message,
                               struct hello *hello,
                               enum hello_status *peer_result);

#endif
