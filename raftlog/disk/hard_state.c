#include "raftlog/disk/hard_state.h"

int hard_state_open(struct hard_state *hard_state, const char *dir)
{
    *hard_state =
        (struct hard_state){.file = {.fd = -1, .magic = 0x524c4256 /* "RLBV" */, .count = 2}};
    uint64_t numbers[2];
    int rv = sector_file_open(&hard_state->file, dir, "hard_state", numbers, &hard_state->is_known);
    if (hard_state->is_known) {
        hard_state->term = numbers[0];
        hard_state->vote = numbers[1];
    }
    return rv;
}

void hard_state_close(struct hard_state *hard_state)
{
    sector_file_close(&hard_state->file);
}

int hard_state_write(struct hard_state *hard_state, uint64_t term, uint64_t vote)
{
    int rv = sector_file_write(&hard_state->file, (const uint64_t[]){term, vote});
    if (rv == 0) {
        hard_state->is_known = true;
        hard_state->term = term;
        hard_state->vote = vote;
    }
    return rv;
}

enum hard_state_match hard_state_compare(const struct hard_state *hard_state,
                                         const struct raft_dir *found)
{
    if (!hard_state->is_known) {
        return HARD_STATE_UNKNOWN;
    }
    /* This file is written first, so a crash can leave libraft's behind it, but never ahead. */
    if (found->term > hard_state->term) {
        return HARD_STATE_DAMAGED;
    }
    bool is_same = found->term == hard_state->term && found->vote == hard_state->vote;
    return is_same ? HARD_STATE_SAME : HARD_STATE_NEWER;
}
