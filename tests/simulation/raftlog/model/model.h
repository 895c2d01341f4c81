/* A model of configuration epochs, as internals/architecture.md describes them under "Membership
 * changes".
 *
 * It shares no code with raftlog/. So it tests the rules themselves, and can play a million runs.
 * tests/simulation/cluster tests the code. The model has no snapshots, no pre-vote and no epoch 0,
 * and each write is on its disk at once. */
#ifndef TESTS_SIMULATION_RAFTLOG_MODEL_MODEL_H
#define TESTS_SIMULATION_RAFTLOG_MODEL_MODEL_H

#include <stdint.h>

enum { NODES = 6, ENTRIES = 250, RECORDS = 100, MESSAGES = 24, MESSAGE_ENTRIES = 4, TERMS = 500 };

/* The model can leave out one rule. Its checks must then fail. The rule that only a log with the
 * base gets votes is not among them: a majority has the base, so Raft's own rule says the same. */
enum mutation {
    MUTATION_NONE,
    MUTATION_OLD_EPOCH_GOES_ON,
    MUTATION_ANY_DISK_VOTES,
    MUTATION_CLOSES_TOO_EARLY,
    MUTATION_OTHER_EPOCHS_HEARD,
    MUTATION_CLOSING_STAYS_COMMITTED,
    MUTATIONS
};

struct config_epoch {
    int64_t number;
    int64_t base_term;
    int base_index;
    int disks[NODES]; /* 0: the node does not belong */
};

/* An entry with neither a command nor a record is a barrier. */
struct entry {
    int64_t term; /* its upper half is the epoch */
    int command;
    const struct config_epoch *next; /* the record in a closing entry */
};

struct message {
    enum { REQUEST_VOTE, VOTE, APPEND, STORED, REJECTED } kind;
    int from, to;
    int disk; /* the sender's */
    int64_t term;
    int index; /* of the sender's last entry, or of the one before [entries] */
    int64_t index_term;
    int commit;
    int count;
    struct entry entries[MESSAGE_ENTRIES];
};

struct disk {
    int number;
    const struct config_epoch *epoch; /* NULL: the disk is new, and has not heard of any */
    int64_t term;
    int voted_for; /* a node's id plus one, or 0 */
    int last;
    struct entry log[ENTRIES + 1]; /* from index 1 */
};

/* A crash clears this. */
struct memory {
    enum { FOLLOWER, CANDIDATE, LEADER } role;
    bool is_serving;
    bool votes[NODES];
    int commit, applied;
    int commands;                    /* how many it has applied */
    const struct config_epoch *next; /* it knows of this later epoch, and has not saved it yet */
    struct progress {
        int disk, match, next;
    } peers[NODES];
};

struct node {
    struct model *model;
    int id;
    struct disk disk;
    struct memory memory;
};

struct model {
    enum mutation mutation;
    struct node nodes[NODES];
    struct message network[MESSAGES];
    int messages;
    struct config_epoch records[RECORDS]; /* all that were proposed */
    int records_count;
    int proposed; /* commands */
    bool is_full; /* one of the arrays is, so the run cannot continue */

    /* What the checks remember. */
    int history[ENTRIES]; /* the commands in the order in which they were first applied */
    int history_count;
    const struct config_epoch *newest; /* the last record that a node has applied */
    const struct config_epoch *chain[RECORDS + 1];
    int64_t led[TERMS];
    int led_count;
    const char *violation; /* the first one, or NULL */
};

/* Each of these is one step of a node. It does nothing if the rules do not allow it now. */
void node_campaign(struct node *node);
void node_propose(struct node *node);
/* Ends the epoch. The next one lists [disks]. */
void node_close_epoch(struct node *node, const int disks[NODES]);
void node_replicate(struct node *node, int to);
void node_receive(struct node *node, const struct message *message);
/* A peer tells the node its own epoch. */
void node_learn(struct node *node, const struct config_epoch *epoch);
void node_begin_epoch(struct node *node);

/* Whether [has] is true for a majority of the nodes that [disks] lists. */
static inline bool is_majority(const int disks[NODES], const bool has[NODES])
{
    int lead = 0;
    for (int i = 0; i < NODES; i++) {
        lead += disks[i] == 0 ? 0 : has[i] ? 1 : -1;
    }
    return lead > 0;
}

#endif
