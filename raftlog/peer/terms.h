/* The terms of a connection between two nodes: its protection, and its secret. Each node makes an
 * offer in its opening (hello.h), and both come to the same terms without another word.
 *
 * Pure but for the digest. */
#ifndef RAFTLOG_TERMS_H
#define RAFTLOG_TERMS_H

#include "raftlog/peer/hello.h"

struct terms {
    enum hello_role role; /* of this node */
    struct hello_offer theirs;
    enum raftlog_protection protection;
    uint8_t secret[HELLO_HASH_LEN]; /* its digest */
};

struct hello_offer terms_offer(const struct raftlog_security *security);

/* Sets [*protection], or says why the two nodes cannot speak. The order of the offers is free. */
enum hello_verdict terms_agree(struct hello_offer one,
                               struct hello_offer other,
                               enum raftlog_protection *protection);

void terms_set_secret(struct terms *terms, struct span secret);

/* Whether a node with [security] would come to the same terms now. */
bool terms_hold(const struct terms *terms, const struct raftlog_security *security);

#endif
