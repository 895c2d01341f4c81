/* cluster.nodes, node.id and peer.secret.file. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/config/config_parts.h"

enum { GROUPS_MAX = 1024 };

static bool is_own_peer(const struct config *config)
{
    for (size_t i = 0; i < config->peers_count; i++) {
        if (config->peers[i].id == (uint64_t)config->node_id) {
            return true;
        }
    }
    return false;
}

static void add_peer(struct config *config, const struct endpoint_peer *peer, struct buf *errors)
{
    for (size_t i = 0; i < config->peers_count; i++) {
        const struct endpoint_peer *other = &config->peers[i];
        if (other->id == peer->id) {
            config_error(errors,
                         "cluster.nodes: two nodes have the id %llu; give each an id of its own",
                         (unsigned long long)peer->id);
        } else if (strcmp(other->at.host, peer->at.host) == 0 && other->at.port == peer->at.port) {
            config_error(
                errors,
                "cluster.nodes: nodes %llu and %llu have the same address; correct one of them",
                (unsigned long long)other->id, (unsigned long long)peer->id);
        }
    }
    if (config->peers_count == CONFIG_PEERS_MAX) {
        config_error(errors,
                     "cluster.nodes: a cluster has at most %d nodes; three or five are usual",
                     CONFIG_PEERS_MAX);
        return;
    }
    config->peers[config->peers_count++] = *peer;
}

static void check_peers(struct config *config, struct buf *errors)
{
    size_t before = errors->len;
    struct span list = span_from_cstr(config->cluster_nodes);
    struct span item;
    config->peers_count = 0;
    while (endpoint_next_item(&list, &item) && config->peers_count <= CONFIG_PEERS_MAX) {
        struct endpoint_peer peer;
        const char *wrong = endpoint_parse_peer(item, &peer);
        if (wrong != NULL) {
            config_item_error(errors, "cluster.nodes", item, wrong);
        } else {
            add_peer(config, &peer, errors);
        }
    }
    if (errors->len != before) {
        return;
    }
    if (config->peers_count == 0) {
        struct endpoint_peer alone = {.id = (uint64_t)config->node_id,
                                      .at = {.host = "127.0.0.1", .port = 9093}};
        config->peers[config->peers_count++] = alone;
    } else if (!is_own_peer(config)) {
        config_error(
            errors, "node.id: %lld is not an id in cluster.nodes (%s); correct one of the two keys",
            (long long)config->node_id, config->cluster_nodes);
    }
}

static void check_listen(struct config *config, struct buf *errors)
{
    const char *wrong = endpoint_parse_host(span_from_cstr(config->peer_listen), &config->peer_at);
    if (wrong != NULL) {
        config_error(errors,
                     "peer.listen: \"%.100s\": %s; the port is that of this node in cluster.nodes",
                     config->peer_listen, wrong);
    }
    config->peer_at.port = 0;
    for (size_t i = 0; i < config->peers_count && config->peers_count > 1; i++) {
        if (config->peers[i].id == (uint64_t)config->node_id) {
            config->peer_at.port = config->peers[i].at.port;
        }
    }
}

static void read_secret(struct config *config, int fd, struct buf *errors)
{
    uint8_t bytes[CONFIG_SECRET_BYTES_MAX + 1];
    ssize_t got = read(fd, bytes, sizeof bytes);
    size_t len = got < 0 ? 0 : (size_t)got;
    if (got < 0) {
        config_error(errors, "peer.secret.file: cannot read %s: %s", config->peer_secret_file,
                     strerror(errno));
        return;
    }
    /* Editors put a newline at the end, which is not part of the secret. */
    while (len > 0 && (bytes[len - 1] == '\n' || bytes[len - 1] == '\r')) {
        len--;
    }
    if (len < CONFIG_SECRET_BYTES_MIN || len > CONFIG_SECRET_BYTES_MAX) {
        config_error(
            errors,
            "peer.secret.file: %s holds %zu bytes, but a secret has %d to %d; make one with: "
            "head -c 32 /dev/urandom | base64 > %s",
            config->peer_secret_file, len, CONFIG_SECRET_BYTES_MIN, CONFIG_SECRET_BYTES_MAX,
            config->peer_secret_file);
        return;
    }
    memcpy(config->secret, bytes, len);
    config->secret_len = len;
}

/* Whether only the owner and a group of this process may read the file, and nobody else may change
 * it. Kubernetes mounts secrets so for a pod with an fsGroup: they belong to root, with mode 0440.
 */
static bool is_for_our_group(const struct stat *status)
{
    gid_t groups[GROUPS_MAX];
    int count = getgroups(GROUPS_MAX, groups);
    bool is_ours = status->st_gid == getegid();
    for (int i = 0; i < count; i++) {
        is_ours = is_ours || status->st_gid == groups[i];
    }
    return is_ours && (status->st_mode & (S_IWGRP | S_IXGRP | S_IRWXO)) == 0;
}

static void check_secret(struct config *config, struct buf *errors)
{
    config->secret_len = 0;
    if (config->peer_secret_file[0] == '\0') {
        if (config->peers_count > 1) {
            config_error(errors,
                         "peer.secret.file: this key is required, because cluster.nodes names more "
                         "than one node; give all of them the same file");
        }
        return;
    }
    int fd = open(config->peer_secret_file, O_RDONLY | O_CLOEXEC);
    struct stat status;
    if (fd < 0 || fstat(fd, &status) != 0) {
        config_error(errors, "peer.secret.file: cannot open %s: %s", config->peer_secret_file,
                     strerror(errno));
    } else if ((status.st_mode & (S_IRWXG | S_IRWXO)) != 0 && !is_for_our_group(&status)) {
        config_error(errors,
                     "peer.secret.file: users other than the owner may use %s (mode %03o); run: "
                     "chmod 600 %s",
                     config->peer_secret_file, (unsigned)status.st_mode & 0777U,
                     config->peer_secret_file);
    } else {
        read_secret(config, fd, errors);
    }
    if (fd >= 0) {
        close(fd);
    }
}

void config_peers_check(struct config *config, struct buf *errors)
{
    config->may_name_newcomers = strcmp(config->cluster_nodes_strict, "false") == 0;
    if (!config->may_name_newcomers && strcmp(config->cluster_nodes_strict, "true") != 0) {
        config_error(errors, "cluster.nodes.strict: must be true or false, not \"%.100s\"",
                     config->cluster_nodes_strict);
    }
    check_peers(config, errors);
    check_listen(config, errors);
    check_secret(config, errors);
}
