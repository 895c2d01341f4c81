#include "raftlog/peer/hello.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <string.h>

#include "raftlog/bytes.h"
#include "rpc/base/ensure.h"

static const uint32_t magic = 0x524c5031; /* "RLP1" */

enum { OFFER_MODE = 3, OFFER_CERTIFICATE = 4 }; /* the bits of an offer */

_Static_assert((int)HELLO_PROOF_LEN == (int)RAFTLOG_KEY_LEN, "both are an HMAC-SHA256");

static const struct {
    const char *text;
    const char *cause;
} statuses[HELLO_STATUSES] = {
    [HELLO_OK] = {"ok", "no error"},
    [HELLO_MALFORMED] = {"malformed", "the remote side does not use Roster's peer protocol"},
    [HELLO_BAD_VERSION] = {"bad-version", "the releases of the two nodes are incompatible"},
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
    int offer = (int)opening->offer.mode | (opening->offer.has_certificate ? OFFER_CERTIFICATE : 0);
    const uint8_t head[8] = {(uint8_t)(magic >> 24),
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
    opening->version = bytes_be16(in + 4);
    if (opening->version != HELLO_VERSION) {
        return HELLO_BAD_VERSION;
    }
    if (in[6] < HELLO_RAFT || in[6] > HELLO_PROBE || in[7] > (OFFER_MODE | OFFER_CERTIFICATE)) {
        return HELLO_MALFORMED;
    }
    opening->purpose = (enum hello_purpose)in[6];
    opening->offer = (struct hello_offer){.mode = (enum raftlog_tls_mode)(in[7] & OFFER_MODE),
                                          .has_certificate = (in[7] & OFFER_CERTIFICATE) != 0};
    memcpy(opening->nonce, in + 8, HELLO_NONCE_LEN);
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
    sign(secret, begin_text(label, transcript), key);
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
}

enum { FIXED_LEN = 7 * 8 + 1 + 8 + 2 };

static bool take_span(struct span *rest, size_t max, struct span *out)
{
    if (rest->len < 2) {
        return false;
    }
    size_t len = bytes_be16(rest->data);
    if (len > max || rest->len - 2 < len) {
        return false;
    }
    *out = span_of(rest->data + 2, len);
    *rest = span_of(rest->data + 2 + len, rest->len - 2 - len);
    return true;
}

static bool take_fields(struct span in, struct hello *hello)
{
    if (in.len < FIXED_LEN || in.data[56] >= HELLO_JOIN_STATES) {
        return false;
    }
    const uint8_t *at = in.data;
    *hello = (struct hello){.node_id = bytes_be64(at),
                            .peer_id = bytes_be64(at + 8),
                            .boot_id = bytes_be64(at + 16),
                            .term = bytes_be64(at + 24),
                            .last_index = bytes_be64(at + 32),
                            .acked_index = bytes_be64(at + 40),
                            .wall_ms = (int64_t)bytes_be64(at + 48),
                            .join_state = (enum hello_join_state)at[56],
                            .disk = bytes_be64(at + 57),
                            .port = bytes_be16(at + 65)};
    struct span rest = span_of(at + FIXED_LEN, in.len - FIXED_LEN);
    return take_span(&rest, HELLO_CLUSTER_ID_MAX, &hello->cluster_id) &&
           take_span(&rest, HELLO_REGISTRATION_MAX, &hello->registration) &&
           take_span(&rest, CONFIG_EPOCH_HOST_BYTES_MAX, &hello->host) &&
           take_span(&rest, CONFIG_EPOCH_BYTES_MAX, &hello->epoch) && rest.len == 0;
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
    uint8_t proof[HELLO_PROOF_LEN];
    prove(role, secret, transcript, span_of(out->data + start + 4, out->len - start - 4), proof);
    buf_append(out, proof, sizeof proof);
    buf_set_be32(out, start, (uint32_t)(out->len - start - 4));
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
    if (message.len < 1 + HELLO_PROOF_LEN || message.len > HELLO_MESSAGE_MAX) {
        return HELLO_MALFORMED;
    }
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
    if (*peer_result != HELLO_OK) {
        return len == 1 ? HELLO_OK : HELLO_MALFORMED;
    }
    return take_fields(span_of(message.data + 1, len - 1), hello) ? HELLO_OK : HELLO_MALFORMED;
}
