/* The rules of a node: Raft, and what configuration epochs add to it. The checks stand where they
 * apply. */
#include <string.h>

#include "tests/simulation/raftlog/model/model.h"

static bool has_mutation(const struct node *node, enum mutation mutation)
{
    return node->model->mutation == mutation;
}

static void check(struct node *node, bool holds, const char *violation)
{
    if (!holds && node->model->violation == NULL) {
        node->model->violation = violation;
    }
}

static bool is_voter(const struct node *node)
{
    int listed = node->disk.epoch == NULL ? 0 : node->disk.epoch->disks[node->id];
    return has_mutation(node, MUTATION_ANY_DISK_VOTES) ? listed != 0 : listed == node->disk.number;
}

/* A full network loses the message. */
static void send(struct node *node, int to, struct message message)
{
    message.from = node->id;
    message.to = to;
    message.disk = node->disk.number;
    message.term = node->disk.term;
    if (to != node->id && node->model->messages < MESSAGES) {
        node->model->network[node->model->messages++] = message;
    }
}

static void follow(struct node *node, int64_t term)
{
    if (term > node->disk.term) {
        node->disk.term = term;
        node->disk.voted_for = 0;
    }
    node->memory.role = FOLLOWER;
    node->memory.is_serving = false;
}

/* ---- Committed entries ---- */

static void apply_command(struct node *node, const struct entry *entry)
{
    struct model *model = node->model;
    int at = node->memory.commands++;
    if (at == model->history_count) {
        check(node, entry->term >> 32 == model->newest->number, "an epoch that has ended commits");
        model->history[model->history_count++] = entry->command;
    }
    check(node, model->history[at] == entry->command, "two nodes apply different commands");
}

static void apply_closing(struct node *node, const struct config_epoch *next)
{
    struct model *model = node->model;
    if (model->chain[next->number] == NULL) {
        model->newest = model->chain[next->number] = next;
    }
    check(node, model->chain[next->number] == next, "an epoch has two records");
    node_learn(node, next);
}

static void apply(struct node *node)
{
    struct memory *memory = &node->memory;
    while (memory->applied < memory->commit) {
        const struct entry *entry = &node->disk.log[memory->applied + 1];
        if (entry->next != NULL && entry->next->number > node->disk.epoch->number) {
            apply_closing(node, entry->next);
            if (!has_mutation(node, MUTATION_OLD_EPOCH_GOES_ON)) {
                return;
            }
        } else if (entry->command != 0) {
            apply_command(node, entry);
        } else if (memory->role == LEADER && entry->term == node->disk.term) {
            memory->is_serving = true;
        }
        memory->applied++;
    }
}

/* ---- The leader ---- */

static void commit(struct node *node)
{
    for (int index = node->disk.last; index > node->memory.commit; index--) {
        bool has[NODES];
        for (int i = 0; i < NODES; i++) {
            has[i] = node->memory.peers[i].match >= index;
        }
        if (node->disk.log[index].term == node->disk.term &&
            is_majority(node->disk.epoch->disks, has)) {
            node->memory.commit = index;
        }
    }
    apply(node);
}

static void append(struct node *node, int command, const struct config_epoch *next)
{
    node->disk.log[++node->disk.last] = (struct entry){node->disk.term, command, next};
    node->model->is_full |= node->disk.last == ENTRIES;
    node->memory.peers[node->id].disk = node->disk.number;
    node->memory.peers[node->id].match = node->disk.last;
    commit(node);
}

void node_propose(struct node *node)
{
    if (node->memory.is_serving) {
        append(node, ++node->model->proposed, NULL);
    }
}

void node_replicate(struct node *node, int to)
{
    if (node->memory.role != LEADER) {
        return;
    }
    int index = node->memory.peers[to].next - 1;
    struct message message = {.kind = APPEND,
                              .index = index,
                              .index_term = node->disk.log[index].term,
                              .commit = node->memory.commit};
    while (message.count < MESSAGE_ENTRIES && index < node->disk.last) {
        message.entries[message.count++] = node->disk.log[++index];
    }
    send(node, to, message);
}

static void take_result(struct node *node, const struct message *result)
{
    struct progress *peer = &node->memory.peers[result->from];
    if (peer->disk != result->disk) {
        *peer = (struct progress){.disk = result->disk};
    }
    if (result->kind == STORED && result->index > peer->match) {
        peer->match = result->index;
    }
    peer->next = 1 + (result->index > peer->match ? result->index : peer->match);
    commit(node);
}

/* ---- Elections ---- */

static void take_vote(struct node *node, int from)
{
    struct model *model = node->model;
    node->memory.votes[from] = true;
    if (!is_majority(node->disk.epoch->disks, node->memory.votes)) {
        return;
    }
    for (int i = 0; i < model->led_count; i++) {
        check(node, model->led[i] != node->disk.term, "a term has two leaders");
    }
    model->led[model->led_count++] = node->disk.term;
    model->is_full |= model->led_count == TERMS;
    node->memory.role = LEADER;
    for (int i = 0; i < NODES; i++) {
        node->memory.peers[i] = (struct progress){.next = node->disk.last + 1};
    }
    append(node, 0, NULL);
}

void node_campaign(struct node *node)
{
    struct disk *disk = &node->disk;
    if (!is_voter(node) || node->memory.next != NULL) {
        return;
    }
    follow(node, disk->term + 1);
    disk->voted_for = node->id + 1;
    node->memory.role = CANDIDATE;
    struct message vote_request = {
        .kind = REQUEST_VOTE, .index = disk->last, .index_term = disk->log[disk->last].term};
    for (int i = 0; i < NODES; i++) {
        node->memory.votes[i] = false;
        if (disk->epoch->disks[i] != 0) {
            send(node, i, vote_request);
        }
    }
    take_vote(node, node->id);
}

static bool reaches(const struct message *vote_request, int64_t term, int index)
{
    return vote_request->index_term > term ||
           (vote_request->index_term == term && vote_request->index >= index);
}

static void vote(struct node *node, const struct message *vote_request)
{
    struct disk *disk = &node->disk;
    if ((disk->voted_for == 0 || disk->voted_for == vote_request->from + 1) &&
        reaches(vote_request, disk->log[disk->last].term, disk->last)) {
        disk->voted_for = vote_request->from + 1;
        send(node, vote_request->from, (struct message){.kind = VOTE});
    }
}

/* ---- Messages ---- */

static void store(struct node *node, const struct message *message)
{
    struct disk *disk = &node->disk;
    int index = message->index;
    follow(node, message->term);
    if (index > disk->last || disk->log[index].term != message->index_term) {
        int hint = index > disk->last ? disk->last : index - 1;
        send(node, message->from, (struct message){.kind = REJECTED, .index = hint});
        return;
    }
    for (int i = 0; i < message->count; i++) {
        if (++index > disk->last || disk->log[index].term != message->entries[i].term) {
            check(node, index > node->memory.commit, "a committed entry is replaced");
            disk->log[index] = message->entries[i];
            disk->last = index;
        }
    }
    int known = message->commit < index ? message->commit : index;
    node->memory.commit = known > node->memory.commit ? known : node->memory.commit;
    send(node, message->from, (struct message){.kind = STORED, .index = index});
    apply(node);
}

/* raftlog/guard/guard_epoch.c has this rule as guard_epoch_admit(). */
static bool admits(const struct node *node, const struct message *message)
{
    const struct config_epoch *epoch = node->disk.epoch;
    if (epoch == NULL || node->memory.next != NULL ||
        (message->term >> 32 != epoch->number &&
         !has_mutation(node, MUTATION_OTHER_EPOCHS_HEARD))) {
        return false;
    }
    if (epoch->disks[message->from] == 0) {
        return message->kind == STORED || message->kind == REJECTED;
    }
    if (!is_voter(node)) {
        return epoch->disks[node->id] == 0;
    }
    return message->kind != REQUEST_VOTE || reaches(message, epoch->base_term, epoch->base_index);
}

void node_receive(struct node *node, const struct message *message)
{
    if (!admits(node, message)) {
        return;
    }
    if (message->term < node->disk.term) { /* the response tells the sender the later term */
        send(node, message->from, (struct message){.kind = REJECTED, .index = 0});
        return;
    }
    if (message->term > node->disk.term) {
        follow(node, message->term);
    }
    if (message->kind == REQUEST_VOTE) {
        vote(node, message);
    } else if (message->kind == APPEND) {
        store(node, message);
    } else if (message->kind == VOTE && node->memory.role == CANDIDATE) {
        take_vote(node, message->from);
    } else if (message->kind != VOTE && node->memory.role == LEADER) {
        take_result(node, message);
    }
}

/* ---- From one epoch to the next ---- */

void node_close_epoch(struct node *node, const int disks[NODES])
{
    struct model *model = node->model;
    bool is_ready[NODES];
    for (int i = 0; i < NODES; i++) {
        const struct progress *peer = &node->memory.peers[i];
        is_ready[i] = (peer->disk == disks[i] && peer->match == node->disk.last) ||
                      has_mutation(node, MUTATION_CLOSES_TOO_EARLY);
    }
    if (!node->memory.is_serving || node->memory.commit < node->disk.last ||
        !is_majority(disks, is_ready)) {
        return;
    }
    struct config_epoch *next = &model->records[model->records_count++];
    model->is_full |= model->records_count == RECORDS;
    *next =
        (struct config_epoch){node->disk.epoch->number + 1, node->disk.term, node->disk.last, {0}};
    memcpy(next->disks, disks, sizeof next->disks);
    node->memory.is_serving = false;
    append(node, 0, next);
}

void node_learn(struct node *node, const struct config_epoch *epoch)
{
    const struct config_epoch *known =
        node->memory.next != NULL ? node->memory.next : node->disk.epoch;
    if (epoch != NULL && (known == NULL || epoch->number > known->number)) {
        node->memory.next = epoch;
    }
}

void node_begin_epoch(struct node *node)
{
    if (node->memory.next == NULL) {
        return;
    }
    node->disk.epoch = node->memory.next;
    node->memory.next = NULL;
    follow(node, node->disk.epoch->number << 32);
    if (!has_mutation(node, MUTATION_CLOSING_STAYS_COMMITTED)) {
        node->memory.commit = node->memory.applied;
    }
}
