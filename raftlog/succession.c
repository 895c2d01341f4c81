#include "raftlog/succession.h"

#include <inttypes.h>

#include "raftlog/disk/era_file.h"
#include "raftlog/internal.h"
#include "raftlog/members.h"
#include "raftlog/network.h"
#include "raftlog/start.h"
#include "rpc/ensure.h"

void raftlog_succession_learn(struct raftlog *log, const struct era *era)
{
    if (era->number > log->era.number && era->number > log->succession.next.number) {
        log->succession.next = *era;
        log->guard.is_ending = true;
    }
}

void raftlog_succession_apply(void *ctx, struct span record)
{
    struct raftlog *log = ctx;
    struct era era;
    ensure(era_decode(record, &era) && era.base_index == log->raft.last_applied);
    if (era.number > log->era.number) { /* else it has ended an earlier era */
        log->guard.closed_behind = era.base_index;
        raftlog_succession_learn(log, &era);
    }
}

void raftlog_succession_stand(struct raftlog *log)
{
    bool is_voter = era_lists(&log->era, log->options.node_id, log->disk) &&
                    guard_era_is_whole(&log->guard, &log->era);
    log->startup.standing = is_voter ? HELLO_VOTER : HELLO_REJOINING;
}

static void save(struct raftlog *log, const struct era *era)
{
    int rv = era_file_write(&log->data, log->disk, era);
    if (rv == 0 && log->is_started && log->data.marker != DATA_DIR_MARKER_VOTER) {
        rv = data_dir_set_marker(&log->data, DATA_DIR_MARKER_VOTER);
    }
    if (rv != 0) {
        report_fatal(
            &log->report,
            "raftlog_era_not_saved dir=%s error='%s': check this disk, then start the node again",
            log->data.dir, uv_strerror(rv));
    }
}

static void begin(struct raftlog *log)
{
    const struct era *next = &log->succession.next;
    uint64_t id = log->options.node_id;
    bool is_listed = era_lists(next, id, log->disk);
    char ids[ERA_IDS_TEXT_BYTES];
    /* Nobody else would keep a lone voter from leading. */
    if (next->count == 1 && is_listed && !guard_era_is_whole(&log->guard, next)) {
        report_fatal(&log->report,
                     "raftlog_only_voter_lost era=%" PRIu64
                     " dir=%s: this is the cluster's only "
                     "node, and its disk has lost the log; restore a backup",
                     next->number, log->data.dir);
    }
    save(log, next);
    log->era = *next;
    log->succession.is_heir = log->era.heir == id;
    report_log(&log->report, RAFTLOG_INFO,
               "raftlog_era_begun era=%" PRIu64 " nodes=%s base_index=%" PRIu64 " listed=%d",
               log->era.number, era_write_ids(&log->era, ids), log->era.base_index, is_listed);
    guard_era_begin(&log->guard, &log->era, log->disk);
    raftlog_members_arrange(log);
    raftlog_start_if_possible(log);
    raftlog_succession_stand(log);
    raftlog_members_announce(log);
    raftlog_network_tell_all(log);
}

/* A request for votes is lost on a node that has not begun the era. */
static void stand_as_heir(struct raftlog *log)
{
    size_t begun = 1;
    for (size_t i = 0; i < log->peers.count; i++) {
        begun += log->peers.items[i].era == log->era.number;
    }
    if (2 * begun > log->era.count) {
        log->succession.is_heir = false;
        if (log->raft.current_term == era_first_term(log->era.number)) {
            guard_era_stand(&log->guard);
        }
    }
}

void raftlog_succession_turn(struct raftlog *log)
{
    if (log->guard.is_ending && guard_era_is_quiet(&log->guard)) {
        begin(log);
    }
    if (log->succession.is_heir) {
        stand_as_heir(log);
    }
    if (log->era.number > 0 && log->startup.standing != HELLO_VOTER) {
        raftlog_succession_stand(log);
        if (log->startup.standing == HELLO_VOTER) {
            report_log(&log->report, RAFTLOG_INFO, "raftlog_rejoined last_index=%llu",
                       log->raft.last_stored);
            raftlog_network_tell_all(log);
        }
    }
}
