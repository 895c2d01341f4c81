#include "raftlog/peer/hello.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <string.h>

#include "raftlog/bytes.h"
#include "raftlog/peer/peer_message.h"
#include "rpc/base/ensure.h"
#include "rpc/base/reader.h"

static const uint32_t magic = 0x524c5031; /* "RLP1" */

enum { OFFER_MODE = 3, OFFER_CERTIFICATE = 4 };                      /* the bits of an offer */
enum { VERSION_AT = 4, PURPOSE_AT = 6, OFFER_AT = 7, NONCE_AT = 8 }; /* in an opening */
enum { LENGTH_LEN = 4, STATUS_LEN = 1 }; /* what a message begins with */

static_assert((int)HELLO_PROOF_LEN == (int)RAFTLOG_KEY_LEN, "both are an HMAC-SHA256");

static const struct {
    const char *text;
    const char *cause;
} statuses[HELLO_STATUSES] = {
    [HELLO_OK] = {"ok", "no error"},
    [HELLO_MALFORMED] = {"malformed", "the remote side does not use Roster's peer protocol"},
    [HELLO_BAD_VERSION] = {"bad-version",
                           "the releases of the two nodes are incompatible; stop all nodes, and "
                           "start them with the newer release"},
    [HELLO_BAD_PROOF] = {"bad-proof",
                         "peer.secret.file differs between the two nodes; each must have the first "
                         "secret of the other"},
    [HELLO_WRONG_CLUSTER] = {"wrong-cluster", "the nodes have different values of cluster.id"},
    [HELLO_WRONG_CONFIG] = {"wrong-config", "the nodes list different ids in cluster.nodes"},
    [HELLO_UNKNOWN_NODE] = {"unknown-node", "the nodes list different ids in cluster.nodes"},
    [HELLO_WRONG_NODE] = {"wrong-node",
                          "the node.id of the node at this address does not match cluster.nodes; "
                          "correct one of the two"},
    [HELLO_ID_TAKEN] = {"id-taken",
                        "two running nodes have the same node.id; stop the one that is a clone or "
                        "belongs elsewhere, or give it its own id and an empty data.dir"},
    [HELLO_OTHER_CLUSTER] =
        {"other-cluster",
         "the data directories of the two nodes come from different clusters with the same "
         "cluster.id; check cluster.nodes, then attach the correct volume to the foreign node, or "
         "move its data.dir aside so that it joins with an empty one"},
    [HELLO_NO_TLS] =
        {"no-tls",
         "one node has peer.tls=require, and the other offers no TLS; set peer.tls=prefer"},
    [HELLO_NO_CERTIFICATE] =
        {"no-certificate",
         "one node has a certificate and peer.tls=require, and the other has no certificate; set "
         "peer.ssl.keystore.location there, or peer.tls=prefer on the first"},
    [HELLO_BAD_TLS] = {"bad-tls",
                       "each node's peer.ssl.keystore.location needs a certificate that is valid "
                       "now, for servers and for clients, matches the node's host in "
                       "cluster.nodes, and is signed by a CA in the other's "
                       "peer.ssl.truststore.location"},
    [HELLO_WRONG_NAME] =
        {"wrong-name",
         "the certificate of the connecting node does not match its host in cluster.nodes; add "
         "that host to the subject alternative names"},
};

const char *hello_status_text(enum hello_status status)
{
    return statuses[status].text;
}

const char *hello_status_cause(enum hello_status status)
{
    return statuses[status].cause;
}

void hello_encode_opening(const struct hello_opening *opening, uint8_t out[HELLO_OPENING_LEN])
{
    int offer = (int)opening->offer.mode;
    if (opening->offer.has_certificate) {
        offer |= OFFER_CERTIFICATE;
    }
    const uint8_t head[NONCE_AT] = {(uint8_t)(magic >> 24),
                                    (uint8_t)(magic >> 16),
                                    (uint8_t)(magic >> 8),
                                    (uint8_t)magic,
                                    (uint8_t)(opening->version >> 8),
                                    (uint8_t)opening->version,
                                    (uint8_t)opening->purpose,
                                    (uint8_t)offer};
    memcpy(out, head, sizeof head);
    memcpy(out + sizeof head, opening->nonce, HELLO_NONCE_LEN);
}

enum hello_status hello_decode_opening(const uint8_t in[HELLO_OPENING_LEN],
                                       struct hello_opening *opening)
{
    if (bytes_be32(in) != magic) {
        return HELLO_MALFORMED;
    }
    opening->version = bytes_be16(in + VERSION_AT);
    if (opening->version != HELLO_VERSION) {
        return HELLO_BAD_VERSION;
    }

    uint8_t purpose = in[PURPOSE_AT];
    uint8_t offer = in[OFFER_AT];
    bool is_purpose_known = purpose >= HELLO_RAFT && purpose <= HELLO_PROBE;
    if (!is_purpose_known || offer > (OFFER_MODE | OFFER_CERTIFICATE)) {
        return HELLO_MALFORMED;
    }
    opening->purpose = (enum hello_purpose)purpose;
    opening->offer = (struct hello_offer){.mode = (enum raftlog_tls_mode)(offer & OFFER_MODE),
                                          .has_certificate = (offer & OFFER_CERTIFICATE) != 0};
    memcpy(opening->nonce, in + NONCE_AT, HELLO_NONCE_LEN);
    return HELLO_OK;
}

static struct buf begin_text(const char *label, const struct hello_transcript *transcript)
{
    struct buf text = BUF_EMPTY;
    buf_append(&text, label, strlen(label));
    buf_append(&text, transcript->dialer, HELLO_OPENING_LEN);
    buf_append(&text, transcript->acceptor, HELLO_OPENING_LEN);
    return text;
}

/* Frees [text]. */
static void sign(struct span secret, struct buf text, uint8_t proof[HELLO_PROOF_LEN])
{
    unsigned len = 0;
    ensure(HMAC(EVP_sha256(), secret.data, (int)secret.len, text.data, text.len, proof, &len) !=
           NULL);
    ensure(len == HELLO_PROOF_LEN);
    buf_close(&text);
}

void hello_derive(enum hello_key which,
                  struct span secret,
                  const struct hello_transcript *transcript,
                  uint8_t key[RAFTLOG_KEY_LEN])
{
    const char *label = which == HELLO_PREAUTH ? "roster peer knock\n" : "roster peer tls key\n";
    struct buf text = begin_text(label, transcript);
    sign(secret, text, key);
}

static void prove(enum hello_role role,
                  struct span secret,
                  const struct hello_transcript *transcript,
                  struct span message,
                  uint8_t proof[HELLO_PROOF_LEN])
{
    /* The label keeps a node's own proof from being reflected back to it. */
    const char *label = role == HELLO_DIALER ? "roster peer dialer\n" : "roster peer acceptor\n";
    struct buf text = begin_text(label, transcript);
    buf_append(&text, transcript->binding.data, transcript->binding.len);
    if (role == HELLO_ACCEPTOR) {
        buf_put_be32(&text, (uint32_t)transcript->message.len);
        buf_append(&text, transcript->message.data, transcript->message.len);
    }
    buf_append(&text, message.data, message.len);
    sign(secret, text, proof);
}

static void put_span(struct buf *out, struct span span)
{
    buf_put_be16(out, (uint16_t)span.len);
    buf_append(out, span.data, span.len);
}

static void put_fields(const struct hello *hello, struct buf *out)
{
    buf_put_be64(out, hello->node_id);
    buf_put_be64(out, hello->peer_id);
    buf_put_be64(out, hello->boot_id);
    buf_put_be64(out, hello->term);
    buf_put_be64(out, hello->last_index);
    buf_put_be64(out, hello->acked_index);
    buf_put_be64(out, (uint64_t)hello->wall_ms);
    buf_put_u8(out, (uint8_t)hello->join_state);
    buf_put_be64(out, hello->disk);
    buf_put_be16(out, hello->port);
    put_span(out, hello->cluster_id);
    put_span(out, hello->registration);
    put_span(out, hello->host);
    put_span(out, hello->epoch);
    buf_put_be32(out, PEER_MESSAGE_ENTRIES_MAX);
    buf_put_be32(out, PEER_MESSAGE_ENTRIES_BYTES_MAX);
}

static struct span take_span(struct reader *reader, size_t len_max)
{
    size_t len = reader_be16(reader);
    if (len > len_max) {
        reader_fail(reader);
    }
    const uint8_t *bytes = reader_take(reader, len);
    return bytes == NULL ? SPAN_NULL : span_of(bytes, len);
}

static bool take_fields(struct span in, struct hello *hello)
{
    struct reader reader = reader_of(in);
    struct hello fixed = {0};
    fixed.node_id = reader_be64(&reader);
    fixed.peer_id = reader_be64(&reader);
    fixed.boot_id = reader_be64(&reader);
    fixed.term = reader_be64(&reader);
    fixed.last_index = reader_be64(&reader);
    fixed.acked_index = reader_be64(&reader);
    fixed.wall_ms = (int64_t)reader_be64(&reader);
    fixed.join_state = (enum hello_join_state)reader_u8(&reader);
    fixed.disk = reader_be64(&reader);
    fixed.port = reader_be16(&reader);
    if (reader_is_failed(&reader) || fixed.join_state >= HELLO_JOIN_STATES) {
        return false;
    }

    *hello = fixed;
    hello->cluster_id = take_span(&reader, HELLO_CLUSTER_ID_MAX);
    hello->registration = take_span(&reader, HELLO_REGISTRATION_MAX);
    hello->host = take_span(&reader, CONFIG_EPOCH_HOST_BYTES_MAX);
    hello->epoch = take_span(&reader, CONFIG_EPOCH_BYTES_MAX);
    if (reader_is_failed(&reader)) {
        return false;
    }

    /* A missing cut reads as zeros, so its sender learns that the releases are incompatible. */
    uint32_t entries = reader_be32(&reader);
    uint32_t bytes = reader_be32(&reader);
    hello->has_other_cut =
        entries != PEER_MESSAGE_ENTRIES_MAX || bytes != PEER_MESSAGE_ENTRIES_BYTES_MAX;
    return true; /* any further bytes are fields of a later release */
}

void hello_encode(enum hello_role role,
                  struct span secret,
                  const struct hello_transcript *transcript,
                  enum hello_status status,
                  const struct hello *hello,
                  struct buf *out)
{
    size_t start = out->len;
    buf_put_be32(out, 0);
    buf_put_u8(out, (uint8_t)status);
    if (status == HELLO_OK) {
        ensure(hello->registration.len <= HELLO_REGISTRATION_MAX &&
               hello->cluster_id.len <= HELLO_CLUSTER_ID_MAX);
        put_fields(hello, out);
    }

    size_t body_at = start + LENGTH_LEN;
    uint8_t proof[HELLO_PROOF_LEN];
    prove(role, secret, transcript, span_of(out->data + body_at, out->len - body_at), proof);
    buf_append(out, proof, sizeof proof);
    buf_set_be32(out, start, (uint32_t)(out->len - body_at));
}

enum hello_status hello_decode(enum hello_role sender,
                               struct span secret,
                               const struct hello_transcript *transcript,
                               struct span message,
                               struct hello *hello,
                               enum hello_status *peer_result)
{
    *peer_result = HELLO_OK;
    *hello = (struct hello){.node_id = 0};
    if (message.len < STATUS_LEN + HELLO_PROOF_LEN || message.len > HELLO_MESSAGE_MAX) {
        return HELLO_MALFORMED;
    }

    /* The proof is verified first, so that nothing unauthenticated is parsed. */
    size_t len = message.len - HELLO_PROOF_LEN;
    uint8_t proof[HELLO_PROOF_LEN];
    prove(sender, secret, transcript, span_of(message.data, len), proof);
    if (CRYPTO_memcmp(proof, message.data + len, HELLO_PROOF_LEN) != 0) {
        return HELLO_BAD_PROOF;
    }
    if (message.data[0] >= HELLO_STATUSES) {
        return HELLO_MALFORMED;
    }
    *peer_result = (enum hello_status)message.data[0];
    if (*peer_result != HELLO_OK) { /* a rejection has no fields that this release knows */
        return HELLO_OK;
    }
    struct span fields = span_of(message.data + STATUS_LEN, len - STATUS_LEN);
    if (!take_fields(fields, hello)) {
        return HELLO_MALFORMED;
    }
    return HELLO_OK;
}
