/* Handles the guard's callbacks: leadership changes, the end of a rejoin, and disk events. */
#ifndef RAFTLOG_REPLICATION_LEADERSHIP_H
#define RAFTLOG_REPLICATION_LEADERSHIP_H

#include "raftlog/guard/guard.h"

/* Their ctx is the struct raftlog. */
extern const struct guard_events raftlog_leadership_events;

#endif
