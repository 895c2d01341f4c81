#include "server/ctl/commands/certificate.h"

#include <openssl/ec.h>
#include <openssl/x509v3.h>

#include "rpc/base/ensure.h"

enum { SERIAL_BITS = 127, CLOCK_SKEW_S = 3600 };

static void add_extension(X509 *x509, X509 *issuer, int nid, const char *value)
{
    X509V3_CTX context = {0};
    X509V3_set_ctx(&context, issuer, x509, NULL, NULL, 0);
    X509_EXTENSION *extension = X509V3_EXT_nconf_nid(NULL, &context, nid, value);
    ensure(extension != NULL);
    ensure(X509_add_ext(x509, extension, -1));
    X509_EXTENSION_free(extension);
}

static void add_hosts(X509 *x509, const char *const *hosts)
{
    GENERAL_NAMES *names = GENERAL_NAMES_new();
    ensure(names != NULL);
    for (; *hosts != NULL; hosts++) {
        ASN1_OCTET_STRING *address = a2i_IPADDRESS(*hosts);
        GENERAL_NAME *name =
            a2i_GENERAL_NAME(NULL, NULL, NULL, address != NULL ? GEN_IPADD : GEN_DNS, *hosts, 0);
        ensure(name != NULL);
        ensure(sk_GENERAL_NAME_push(names, name) > 0);
        ASN1_OCTET_STRING_free(address);
    }
    ensure(X509_add1_ext_i2d(x509, NID_subject_alt_name, names, 0, X509V3_ADD_DEFAULT) == 1);
    GENERAL_NAMES_free(names);
}

static struct certificate make_unsigned(const char *name, int days)
{
    X509 *x509 = X509_new();
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    BIGNUM *serial = BN_new();
    ensure(x509 != NULL && key != NULL && serial != NULL);
    ensure(X509_set_version(x509, X509_VERSION_3));
    ensure(X509_set_pubkey(x509, key));
    ensure(BN_rand(serial, SERIAL_BITS, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY));
    ensure(BN_to_ASN1_INTEGER(serial, X509_get_serialNumber(x509)) != NULL);
    ensure(X509_gmtime_adj(X509_getm_notBefore(x509), -CLOCK_SKEW_S) != NULL);
    ensure(X509_time_adj_ex(X509_getm_notAfter(x509), days, 0, NULL) != NULL);
    ensure(X509_NAME_add_entry_by_txt(X509_get_subject_name(x509), "CN", MBSTRING_ASC,
                                      (const unsigned char *)name, -1, -1, 0));
    BN_free(serial);
    return (struct certificate){x509, key};
}

/* Strict verifiers, such as Python's, require the key identifiers. */
static void sign(X509 *x509, const struct certificate *ca)
{
    ensure(X509_set_issuer_name(x509, X509_get_subject_name(ca->x509)));
    add_extension(x509, ca->x509, NID_subject_key_identifier, "hash");
    add_extension(x509, ca->x509, NID_authority_key_identifier, "keyid:always");
    ensure(X509_sign(x509, ca->key, EVP_sha256()) > 0);
}

void certificate_init_ca(struct certificate *ca)
{
    *ca = make_unsigned("roster-ca", CERTIFICATE_CA_DAYS);
    add_extension(ca->x509, ca->x509, NID_basic_constraints, "critical,CA:true,pathlen:0");
    add_extension(ca->x509, ca->x509, NID_key_usage, "critical,keyCertSign");
    sign(ca->x509, ca);
}

void certificate_init_node(struct certificate *node,
                           const struct certificate *ca,
                           const char *name,
                           const char *const *hosts)
{
    *node = make_unsigned(name, CERTIFICATE_NODE_DAYS);
    add_extension(node->x509, ca->x509, NID_basic_constraints, "critical,CA:false");
    add_extension(node->x509, ca->x509, NID_key_usage, "critical,digitalSignature");
    add_extension(node->x509, ca->x509, NID_ext_key_usage, "serverAuth,clientAuth");
    add_hosts(node->x509, hosts);
    sign(node->x509, ca);
}

void certificate_close(struct certificate *certificate)
{
    X509_free(certificate->x509);
    EVP_PKEY_free(certificate->key);
}
