/* Reconciles the configured nodes with the persisted membership. The configuration is used for
 * bootstrap; afterwards the log is authoritative. */
#ifndef RAFTLOG_MEMBERSHIP_VOTERS_H
#define RAFTLOG_MEMBERSHIP_VOTERS_H

#include <stddef.h>

#include "raftlog/config_epoch.h"

/* libraft's form of a list: version u8, count u64, and for each server an id u64, an address that
 * ends with a NUL, and a role u8. */
enum { VOTERS_BYTES_MAX = 9 + CONFIG_EPOCH_NODES_MAX * 20 };

struct raftlog;

/* Makes log->epoch the epoch 0 of all nodes of the configuration. */
void raftlog_voters_from_options(struct raftlog *log);

/* Sets log->initial_voters and log->configuration to the initial voters of log->epoch. */
void raftlog_voters_encode(struct raftlog *log);

/* Checks the configured nodes against log->epoch, so that a node added only to the configuration is
 * not mistaken for a replica. False: this node must not start, and [message] says what to do. */
bool raftlog_voters_check_options(const struct raftlog *log, char *message, size_t len);

#endif
