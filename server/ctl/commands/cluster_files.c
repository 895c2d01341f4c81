#include "server/ctl/commands/cluster_files.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/pem.h>
#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "rpc/base/ensure.h"
#include "server/ctl/cli/password.h"
#include "server/ctl/commands/certificate.h"

struct writer {
    const struct cluster_files *cluster;
    BIO *text; /* the content of the next file */
    int error; /* the first errno; nothing is written after it */
    char *peer_secret;
    char *password;
    char *token;
    struct certificate ca;
};

/* Moves the pending text into a new file. */
static void save(struct writer *w, const char *directory, const char *name)
{
    char *path, *data;
    ensure(asprintf(&path, "%s/%s", directory, name) > 0);
    int len = (int)BIO_get_mem_data(w->text, &data);
    if (w->error == 0) {
        int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        if (fd < 0 || dprintf(fd, "%.*s", len, data) != len) {
            w->error = errno;
        }
        if (fd >= 0 && close(fd) != 0 && w->error == 0) {
            w->error = errno;
        }
    }
    ensure(BIO_reset(w->text) == 1);
    free(path);
}

static void put_address(BIO *text, const struct endpoint *node, int port_offset)
{
    BIO_printf(text, strchr(node->host, ':') != NULL ? "[%s]:%d" : "%s:%d", node->host,
               node->port + port_offset);
}

static void put_key(BIO *text, const struct certificate *certificate)
{
    ensure(PEM_write_bio_PrivateKey(text, certificate->key, NULL, NULL, 0, NULL, NULL));
}

static void put_network(BIO *text, const struct cluster_files *cluster, const struct endpoint *node)
{
    const char *protocol = cluster->is_secure ? "SASL_SSL" : "PLAINTEXT";
    const char *bind = cluster->is_local ? node->host : "";
    for (int i = 0; i < cluster->nodes_count; i++) {
        BIO_printf(text, "%s%d@", i == 0 ? "cluster.nodes=" : ",", i + 1);
        put_address(text, &cluster->nodes[i], CLUSTER_PORT_PEER);
    }
    BIO_printf(text, "\nlisteners=%s://%s:%d\n", protocol, bind, node->port);
    BIO_printf(text, "advertised.listeners=%s://", protocol);
    put_address(text, node, CLUSTER_PORT_KAFKA);
    BIO_printf(text, "\nadmin.listen=%s:%d\n", bind, node->port + CLUSTER_PORT_ADMIN);
    BIO_printf(text, "workers.listen=%s:%d\n", bind, node->port + CLUSTER_PORT_WORKERS);
    if (cluster->is_local) {
        BIO_printf(text, "peer.listen=%s\n", bind);
    }
}

static void write_properties(struct writer *w, int index, const char *directory)
{
    const struct cluster_files *cluster = w->cluster;
    const char *etc = cluster->is_local ? directory : "/etc/roster";
    BIO_printf(w->text, "# `rosterd --help-all` explains all keys.\nnode.id=%d\ncluster.id=%s\n",
               index + 1, cluster->id);
    put_network(w->text, cluster, &cluster->nodes[index]);
    BIO_printf(w->text, "peer.secret.file=%s/peer.secret\npeer.tls=require\n", etc);
    if (cluster->is_local) {
        BIO_printf(w->text, "data.dir=%s/data\n", directory);
    } else {
        BIO_puts(w->text, "data.dir=/var/lib/roster\n");
    }
    if (cluster->is_secure) {
        BIO_printf(w->text,
                   "ssl.keystore.location=%s/node.pem\n"
                   "scram.bootstrap.file=%s/users\n"
                   "http.tokens.file=%s/tokens\n"
                   "authorizer.class.name=StandardAuthorizer\n"
                   "super.users=User:admin\n"
                   "audit.log.file=%s/audit.log\n",
                   etc, etc, etc, cluster->is_local ? directory : "/var/log/roster");
    }
    save(w, directory, "roster.properties");
}

static void write_node_credentials(struct writer *w, const char *host, const char *directory)
{
    const char *hosts[] = {host, w->cluster->is_local ? "localhost" : NULL, NULL};
    struct certificate certificate;
    certificate_init_node(&certificate, &w->ca, strrchr(directory, '/') + 1, hosts);
    put_key(w->text, &certificate);
    ensure(PEM_write_bio_X509(w->text, certificate.x509));
    certificate_close(&certificate);
    save(w, directory, "node.pem");

    BIO_printf(w->text, "admin:%s\n", w->password);
    save(w, directory, "users");

    unsigned char digest[SHA256_DIGEST_LENGTH];
    ensure(SHA256((const unsigned char *)w->token, strlen(w->token), digest) != NULL);
    for (size_t i = 0; i < sizeof digest; i++) {
        BIO_printf(w->text, "%02x", digest[i]);
    }
    BIO_puts(w->text, " admin\n");
    save(w, directory, "tokens");
}

static void write_node(struct writer *w, int index)
{
    char *directory;
    ensure(asprintf(&directory, "%s/node-%d", w->cluster->directory, index + 1) > 0);
    if (w->error == 0 && mkdir(directory, 0700) != 0) {
        w->error = errno;
    }
    write_properties(w, index, directory);
    BIO_printf(w->text, "%s\n", w->peer_secret);
    save(w, directory, "peer.secret");
    if (w->cluster->is_secure) {
        write_node_credentials(w, w->cluster->nodes[index].host, directory);
    }
    free(directory);
}

static void write_admin_credentials(struct writer *w)
{
    const char *directory = w->cluster->directory;
    put_key(w->text, &w->ca);
    save(w, directory, "ca.key");
    ensure(PEM_write_bio_X509(w->text, w->ca.x509));
    save(w, directory, "ca.pem");
    BIO_printf(w->text, "%s\n", w->password);
    save(w, directory, "admin.password");
    BIO_printf(w->text, "%s\n", w->token);
    save(w, directory, "recovery.token");
}

static void export_addresses(struct writer *w, const char *variable, int port_offset)
{
    BIO_printf(w->text, "export %s=", variable);
    for (int i = 0; i < w->cluster->nodes_count; i++) {
        BIO_puts(w->text, i == 0 ? "'" : ",");
        put_address(w->text, &w->cluster->nodes[i], port_offset);
    }
    BIO_puts(w->text, "'\n");
}

/* The shell may still have the credentials of another cluster. */
static void write_environment(struct writer *w)
{
    const struct cluster_files *cluster = w->cluster;
    BIO_puts(w->text,
             "unset ROSTER_CA_FILE ROSTER_CERT_FILE ROSTER_KEY_FILE ROSTER_TOKEN_FILE\n"
             "unset ROSTER_USER ROSTER_PASSWORD ROSTER_PASSWORD_FILE\n");
    export_addresses(w, "ROSTER_BOOTSTRAP", CLUSTER_PORT_ADMIN);
    export_addresses(w, "ROSTER_WORKERS", CLUSTER_PORT_WORKERS);
    if (cluster->is_secure) {
        BIO_printf(w->text,
                   "export ROSTER_CA_FILE='%s/ca.pem'\n"
                   "export ROSTER_USER=admin ROSTER_PASSWORD_FILE='%s/admin.password'\n",
                   cluster->directory, cluster->directory);
    }
    save(w, cluster->directory, "admin.env");
}

int cluster_files_write(const struct cluster_files *cluster)
{
    struct writer w = {
        .cluster = cluster, .text = BIO_new(BIO_s_mem()), .peer_secret = password_generate()};
    ensure(w.text != NULL);
    if (cluster->is_secure) {
        w.password = password_generate();
        w.token = password_generate();
        certificate_init_ca(&w.ca);
        write_admin_credentials(&w);
    }
    for (int i = 0; i < cluster->nodes_count; i++) {
        write_node(&w, i);
    }
    write_environment(&w);
    certificate_close(&w.ca);
    free(w.token);
    free(w.password);
    free(w.peer_secret);
    BIO_free(w.text);
    return -w.error;
}
