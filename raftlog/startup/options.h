/* Checks the options of a log. Pure: no clock, no I/O. */
#ifndef RAFTLOG_STARTUP_OPTIONS_H
#define RAFTLOG_STARTUP_OPTIONS_H

#include "raftlog/config_epoch.h"
#include "raftlog/raftlog.h"

enum { OPTIONS_PEERS_MAX = CONFIG_EPOCH_NODES_MAX, OPTIONS_SECRET_BYTES_MIN = 16 };

/* NULL, or what is wrong with them. */
const char *options_check(const struct raftlog_options *options);

/* This node, or NULL if it is not among the peers. */
const struct raftlog_peer *options_self(const struct raftlog_options *options);

#endif
