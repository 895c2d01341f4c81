/* Generates the CA and the node certificates of a new cluster, with P-256 keys. A failure of
 * OpenSSL aborts the process. */
#ifndef SERVER_CTL_COMMANDS_CERTIFICATE_H
#define SERVER_CTL_COMMANDS_CERTIFICATE_H

#include <openssl/x509.h>

enum { CERTIFICATE_CA_DAYS = 3650, CERTIFICATE_NODE_DAYS = 365 };

struct certificate {
    X509 *x509;
    EVP_PKEY *key;
};

void certificate_init_ca(struct certificate *ca);
/* [name] is the common name, of at most 64 bytes. [hosts] has DNS names and IP addresses, and ends
 * with NULL. */
void certificate_init_node(struct certificate *node,
                           const struct certificate *ca,
                           const char *name,
                           const char *const *hosts);
void certificate_close(struct certificate *certificate);

#endif
