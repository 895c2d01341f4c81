/* The configuration. config.def has a row for each key.
 *
 * A value comes from the first of these places that has one: the command line (--node.id=1), the
 * environment (ROSTER_NODE_ID=1), the file (node.id=1), the default. An unknown key is an error
 * that names the nearest known key. The functions collect all errors, so that one run shows every
 * error. */
#ifndef SERVER_CONFIG_H
#define SERVER_CONFIG_H

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "rpc/base/buf.h"
#include "rpc/base/span.h"
#include "server/config/cluster_id.h"
#include "server/config/config_listener.h"
#include "server/config/config_secrets.h"
#include "server/config/endpoint.h"
#include "server/core/limits.h"
#include "server/system/log/log.h"
#include "server/system/tier.h"

enum {
    CONFIG_PEERS_MAX = 9,
    CONFIG_LISTENERS_MAX = 16,
    CONFIG_LISTENER_ADMIN = CONFIG_LISTENERS_MAX, /* indexes into config->listener */
    CONFIG_LISTENER_WORKERS,
    CONFIG_LISTENER_PEERS,
    CONFIG_LISTENER_KAFKA, /* the gateway's upstream connections */
    CONFIG_LISTENER_SLOTS,
    CONFIG_GATEWAY_SERVERS_MAX = 32,          /* in gateway.bootstrap.servers */
    CONFIG_GATEWAY_PORTS_MAX = 1000,          /* in gateway.ports, and so brokers of Kafka */
    CONFIG_GATEWAY_ALIAS_ID_MIN = 2100000000, /* broker ids from here on are endpoints' aliases */
    CONFIG_VALUE_BYTES = 4096,
    CONFIG_SSL_VALUE_BYTES = 65536, /* the values of ssl.* may be certificates */
};

#define CONFIG_DEFAULT_FILE "/etc/roster/roster.properties"

/* The ports of a listener through which clients reach Kafka's brokers. */
struct config_ports {
    uint16_t first;
    uint16_t advertised; /* the advertised number of the first port */
    uint16_t count;      /* 0: the listener is no gateway */
};

struct config_gateway {
    bool is_on; /* if not, all other fields are zero */
    struct endpoint servers[CONFIG_GATEWAY_SERVERS_MAX];
    size_t servers_count;
    struct config_ports ports[CONFIG_LISTENERS_MAX]; /* ports[i] belongs to listener[i] */
    uint16_t slots;                                  /* the smallest nonzero count */
    enum config_mechanism mechanism;                 /* for the gateway's own login */
    bool checks_host;                                /* in a broker's certificate */
    bool imports;
    bool mirrors;
};

struct config {
#define SECTION(title)
#define EXPERIMENTAL_SECTION(title)
#define INT(field, key, initial, min, max, help) int64_t field;
#define TEXT(field, key, initial, help) char *field;
#define LISTENER_INT INT
#define LISTENER_TEXT TEXT
#include "server/config/config.def"
#undef SECTION
#undef EXPERIMENTAL_SECTION
#undef INT
#undef TEXT
#undef LISTENER_INT
#undef LISTENER_TEXT
    struct config_override *overrides;
    bool has_authorizer_key; /* authorizer.class.name was set, perhaps to the empty value */

    /* What config_load() has read. A reload reads it again. */
    int argc;
    const char *const *argv;
    const char *file;

    /* The flags of CONFIG_BACKUP. */
    const char *backup_to;
    uint64_t before_index;

    /* Derived from the values above by config_check(). */
    struct cluster_id cluster;
    struct endpoint_peer peers[CONFIG_PEERS_MAX];
    size_t peers_count;
    bool allows_unknown_nodes; /* cluster.nodes.strict is false */
    struct endpoint peer_at;   /* the peer listener; port 0: none (single node) */
    struct endpoint_listener bound[CONFIG_LISTENERS_MAX];
    struct endpoint_listener advertised[CONFIG_LISTENERS_MAX]; /* parallel to bound */
    bool advertises_host_name[CONFIG_LISTENERS_MAX]; /* likewise: its host is the machine's name */
    size_t listeners_count;
    bool has_admin;                 /* there is an admin port */
    struct endpoint admin;          /* where it listens; the host "" means every address */
    struct endpoint admin_redirect; /* where the other nodes redirect operators to */
    bool has_workers;               /* the same three for the workers' port */
    struct endpoint workers;
    struct endpoint workers_redirect;
    bool has_public_metrics;
    bool is_workers_auto; /* workers.listen=auto: failure to bind is not fatal */
    struct config_listener listener[CONFIG_LISTENER_SLOTS]; /* begins parallel to bound */
    const char *assignors[LIMIT_ASSIGNORS]; /* string constants, in the order of the key */
    int32_t assignors_count;
    int32_t migration; /* enum limits_migration */
    enum rewind_policy rewind_policy;
    enum log_level level;
    struct config_secrets secrets;
    enum raftlog_tls_mode peer_tls_mode;
    struct config_gateway gateway;
};

/* What the command line asks the program to do. */
enum config_action {
    CONFIG_RUN,
    CONFIG_THROWAWAY, /* --throwaway: config_load() sets no key */
    CONFIG_CHECK,     /* --check-config */
    CONFIG_BACKUP,    /* --backup-to and --before-index */
    CONFIG_HELP,      /* --help */
    CONFIG_HELP_ALL,  /* --help-all */
    CONFIG_VERSION,   /* --version */
    CONFIG_DOCS,      /* --docs: prints the tables of docs/reference/configuration.md */
    CONFIG_USAGE,     /* the command line is wrong */
};

/* Sets every key to its default. */
void config_init(struct config *config);
void config_close(struct config *config);

/* Sets one key. If the key is unknown or does not allow this value, appends a message to [errors]
 * and returns false. The message begins with [where], which is a line of a file, a variable or
 * "command line". */
bool config_set(struct config *config,
                struct span key,
                struct span value,
                const char *where,
                struct buf *errors);

/* The row of [key], which may have a listener's prefix. NULL: the key is unknown. */
const struct config_row *config_find_row(struct span key);

/* Returns the key whose spelling is nearest to [key], or NULL if none is near. */
const char *config_nearest(struct span key);

/* Appends one message and a newline. */
void config_error(struct buf *errors, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Appends an error about one item of a list value. */
void config_item_error(struct buf *errors, const char *key, struct span item, const char *problem);

/* Reads the command line, the environment and the file into [config], which config_init() has
 * filled. Appends a message to [errors] for each error. */
enum config_action config_load(struct config *config,
                               int argc,
                               const char *const *argv,
                               const char *const *environment,
                               struct buf *errors);

/* Sets only the keys that the command line of config_load() names, itself or by --config. */
void config_load_flags(struct config *config, struct buf *errors);

/* Reads [text] as config_load() reads a file. Messages call the file [name]. */
void config_load_text(struct config *config,
                      struct span text,
                      const char *name,
                      struct buf *errors);

/* Validates the configuration as a whole and fills the derived fields. */
void config_check(struct config *config, struct buf *errors);

/* For --check-config: checks that the listen addresses exist on this machine. Safe while the node
 * runs. config_check() must have succeeded. */
void config_addresses_probe(const struct config *config, struct buf *errors);

/* The limits that the coordinator takes from the configuration. config_check() must have filled
 * the derived fields. The result borrows config->super_users. */
struct coordinator_limits config_limits(const struct config *config);

/* Returns how the gateway lets clients do what Kafka would reject, and the remedy; NULL: it does
 * not. The text is static. */
const char *config_gateway_wider_access(const struct config *config);

/* Returns false, with the reason in [message], if a node of a cluster with several hosts would
 * advertise a host name such as localhost. A machine may get its real name only late in its boot,
 * so this is no error of the configuration, after which a supervisor would not try again. */
bool config_check_host_name(const struct config *config, char *message, size_t message_len);

/* Returns a warning if all Kafka listeners are on loopback although other keys suggest clients on
 * other machines, or else NULL. It is no error: there may be a local proxy, or only workers. */
const char *config_loopback_warning(const struct config *config);
#define CONFIG_LOOPBACK_HINT                                                                  \
    "set listeners to an address that clients reach; the HTTP ports have workers.listen and " \
    "admin.listen"

/* Print what --help, --help-all and --docs show. */
void config_help_print(FILE *out);
void config_help_print_all(FILE *out);
void config_help_print_docs(FILE *out);

/* The rows of config.def, as a table. */
struct config_row {
    const char *section; /* a title; NULL: the row is a key */
    enum tier tier;      /* of a section's keys */
    const char *key;
    const char *help;
    const char *text; /* the default of a text; NULL: the value is a number */
    int64_t initial, min, max;
    size_t offset;          /* of the field in struct config */
    size_t listener_offset; /* in struct config_listener; 0: not a per-listener key */
};
extern const struct config_row config_rows[];
extern const size_t config_rows_count;

/* The field of a row whose value is a number, or a text. */
int64_t *config_number(struct config *config, const struct config_row *row);
char **config_text(struct config *config, const struct config_row *row);

/* Whether the key's value is a password or a private key. The Helm chart has the same rule. */
bool config_is_secret(const struct config_row *row);
/* Returns the per-listener override of a key, or NULL. */
struct config_override *config_override(const struct config *config,
                                        const char *listener,
                                        const struct config_row *row);

#endif
