/* The functions behind the FAMILY rows of metrics.def. Each writes the series of one metric. */
#ifndef SERVER_ADMIN_METRICS_FAMILY_H
#define SERVER_ADMIN_METRICS_FAMILY_H

#include "server/admin/admin.h"
#include "server/admin/metrics/group_scan.h"
#include "server/core/request/counters.h"
#include "server/system/exposition.h"
#include "server/system/log/audit_log.h"

enum family_column { FAMILY_MAX, FAMILY_USED, FAMILY_QUOTA };

void family_node_info(struct exposition *out, const struct server *server);
void family_node_peers(struct exposition *out, const struct server *server);
void family_node_memory(struct exposition *out);
/* One series for each listener with TLS. [field] is the offset of 64 bits in struct tls_listener.
 */
void family_node_listeners(struct exposition *out, const struct server *server, size_t field);
void family_node_responses(struct exposition *out, const struct server *server);
void family_node_http_responses(struct exposition *out, const struct port *port);
void family_node_waits(struct exposition *out, const struct server *server);
struct family_limit {
    const char *key;
    int64_t max;
    uint64_t used;
    int64_t peak; /* highest quota use, in millionths; -1: not tracked */
};
/* Visits each limit whose use is measured. [scan] gives the peaks. [own_scrapes] is 1 during a
 * scrape, whose connection and slots are left out: it must not measure itself. Otherwise 0. */
void family_node_visit_limits(const struct admin *admin,
                              const struct group_scan *scan,
                              uint32_t own_scrapes,
                              void (*visit)(void *ctx, const struct family_limit *limit),
                              void *ctx);
void family_node_limits(struct exposition *out,
                        const struct admin *admin,
                        const struct group_scan *scan,
                        enum family_column column);
void family_node_limit_hits(struct exposition *out, const struct admin *admin);

/* One series per Kafka broker. [field] is an offset in struct proxy_counters. */
enum family_broker { FAMILY_BROKER_SERVED, FAMILY_BROKER_REACHED, FAMILY_BROKER_COUNTER };
void family_kafka_brokers(struct exposition *out,
                          const struct server *server,
                          enum family_broker what,
                          size_t field);

void family_groups_rebalances(struct exposition *out, const struct coordinator_counters *core);
void family_groups_states(struct exposition *out, const struct group_scan *scan);
/* These may yield. [field] is the offset of a number in struct group_scan_group or struct lag. */
void family_groups_each(struct exposition *out,
                        const struct group_scan *scan,
                        size_t field,
                        enum exposition_unit unit);
void family_groups_partitions(struct exposition *out,
                              const struct group_scan *scan,
                              size_t field,
                              enum exposition_unit unit);
void family_groups_unowned(struct exposition *out, const struct group_scan *scan);
void family_groups_health(struct exposition *out, const struct group_scan *scan);
enum family_findings { FAMILY_BY_GROUP, FAMILY_BY_SHARD };
void family_groups_findings(struct exposition *out,
                            const struct group_scan *scan,
                            enum family_findings kind);

#endif
