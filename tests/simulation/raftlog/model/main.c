/* config_epoch_model FIRST COUNT plays random runs of the model. Then it leaves out each rule in
 * turn, and looks for a run among the same seeds that fails. Exit status 1: a run with all rules
 * has failed, or a missing rule went unnoticed.
 *
 * Messages are lost, late, doubled and reordered. Nodes crash, any number of disks is lost, and the
 * list changes to any other at any time. At the end all faults stop. The cluster must then commit a
 * command, unless it has lost a majority of its disks. */
#include <stdio.h>
#include <stdlib.h>

#include "tests/simulation/raftlog/model/model.h"

enum { STEPS = 1000, HEALING_ROUNDS = 1000 };

static const char *const mutation_names[MUTATIONS] = {
    [MUTATION_OLD_EPOCH_GOES_ON] = "the old epoch goes on behind its closing entry",
    [MUTATION_ANY_DISK_VOTES] = "an emptied disk passes for the listed one",
    [MUTATION_CLOSES_TOO_EARLY] = "an epoch ends before a majority of the next has the base",
    [MUTATION_OTHER_EPOCHS_HEARD] = "messages of other epochs are heard",
    [MUTATION_CLOSING_STAYS_COMMITTED] = "the closing entry counts as committed in the next epoch",
};

static struct model model;
static int disks_made;
static struct {
    long changes, commands, crashes, lost_disks, healed;
} totals;

static int draw(int below)
{
    return (int)(((uint64_t)lrand48() * (uint64_t)below) >> 31);
}

static void draw_list(int disks[NODES])
{
    int chosen = 1 + draw((1 << NODES) - 1);
    for (int i = 0; i < NODES; i++) {
        disks[i] = (chosen >> i & 1) != 0 ? model.nodes[i].disk.number : 0;
    }
}

static void deliver(int at, bool is_lost, bool is_doubled)
{
    struct message message = model.network[at];
    if (!is_doubled) {
        model.network[at] = model.network[--model.messages];
    }
    if (!is_lost) {
        node_receive(&model.nodes[message.to], &message);
    }
}

static void strike(struct node *node)
{
    node->memory = (struct memory){0};
    totals.crashes++;
    if (draw(5) == 0) {
        node->disk = (struct disk){.number = ++disks_made};
        totals.lost_disks++;
    }
}

/* Nodes in [away] are cut off: they receive nothing, and some messages to them wait. */
static void step(int fault_rate, int away)
{
    struct node *node = &model.nodes[draw(NODES)];
    bool is_led = false;
    for (int i = 0; i < NODES; i++) {
        is_led |= model.nodes[i].memory.role == LEADER && (away >> i & 1) == 0;
    }
    int at = draw(model.messages);
    int disks[NODES];
    if (draw(1000) < fault_rate) {
        strike(node);
    } else if (draw(1000) < (is_led ? fault_rate : 80)) {
        node_campaign(node);
    } else if (model.messages > 0 && draw(3) > 0) {
        bool is_away = (away >> model.network[at].to & 1) != 0;
        deliver(at, is_away || draw(20) == 0, draw(is_away ? 2 : 20) == 0);
    } else if (node->memory.role != LEADER || draw(8) == 0) {
        node_begin_epoch(node);
        node_learn(node, (away >> node->id & 1) != 0 ? NULL : model.nodes[draw(NODES)].disk.epoch);
    } else if (draw(4) == 0) {
        node_propose(node);
    } else {
        draw_list(disks);
        node_close_epoch(node, disks);
        for (int i = 0; i < NODES; i++) {
            node_replicate(node, i);
        }
    }
}

static bool goes_on(void)
{
    return model.violation == NULL && !model.is_full;
}

/* Whether the latest epoch that any disk has saved still has a majority of its disks. */
static bool can_heal(void)
{
    const struct config_epoch *epoch = model.nodes[0].disk.epoch;
    bool has[NODES];
    for (int i = 0; epoch != NULL && i < NODES; i++) {
        has[i] = epoch->disks[i] == model.nodes[i].disk.number;
    }
    return epoch != NULL && is_majority(epoch->disks, has);
}

static void spread_epochs(void)
{
    for (int i = 0; i < NODES; i++) {
        for (int peer = 0; peer < NODES; peer++) {
            node_learn(&model.nodes[i], model.nodes[peer].disk.epoch);
        }
        node_begin_epoch(&model.nodes[i]);
    }
}

/* Lets [node] try to lead and to commit a command, over a network without faults. */
static void try_to_lead(struct node *node)
{
    int proposed = model.proposed;
    bool has_changed = true;
    node_campaign(node);
    for (int round = 0; has_changed && round < ENTRIES && goes_on(); round++) {
        while (model.messages > 0 && goes_on()) {
            deliver(0, false, false);
        }
        if (model.proposed == proposed && goes_on()) {
            node_propose(node);
        }
        has_changed = node->memory.role == LEADER && node->memory.commit < node->disk.last;
        for (int i = 0; has_changed && i < NODES; i++) {
            node_replicate(node, i);
        }
    }
}

static void heal(void)
{
    int proposed = model.proposed;
    for (int round = 0; goes_on(); round++) {
        if (model.history_count > 0 && model.history[model.history_count - 1] > proposed) {
            totals.healed++;
            return;
        }
        spread_epochs();
        spread_epochs(); /* the first pass may have begun an epoch after its peers had asked */
        if (!can_heal()) {
            return;
        }
        try_to_lead(&model.nodes[draw(NODES)]);
        if (round == HEALING_ROUNDS) {
            model.violation = "the cluster does not go on after the faults";
        }
    }
}

/* Returns what was violated, or NULL. */
static const char *run_seed(long seed, enum mutation mutation)
{
    srand48(seed);
    model = (struct model){.mutation = mutation, .records = {{.number = 1}}, .records_count = 1};
    model.newest = &model.records[0];
    for (disks_made = 0; disks_made < NODES; disks_made++) {
        struct node *node = &model.nodes[disks_made];
        node->model = &model;
        node->id = disks_made;
        node->disk.number = disks_made + 1;
        node_learn(node, model.newest);
        node_begin_epoch(node);
    }
    draw_list(model.records[0].disks);
    int fault_rate = 1 + draw(20);
    for (int i = 0, away = 0; i < STEPS && goes_on(); i++) {
        if (draw(60) == 0) {
            away = draw(1 << NODES);
            away &= draw(1 << NODES);
        }
        step(fault_rate, away);
    }
    heal();
    totals.changes += model.newest->number - 1;
    totals.commands += model.history_count;
    return model.violation;
}

/* Prints the first run that fails, and returns whether there is one. */
static bool find_failure(long first, long count, enum mutation mutation)
{
    for (long seed = first; seed < first + count; seed++) {
        const char *violation = run_seed(seed, mutation);
        if (violation != NULL) {
            printf("seed %ld: %s\n", seed, violation);
            return true;
        }
    }
    return false;
}

static bool read_number(const char *text, long *number)
{
    char *end;
    *number = strtol(text, &end, 10);
    return *end == '\0' && *number > 0 && *number <= INT32_MAX;
}

int main(int argc, char **argv)
{
    long first;
    long count;
    if (argc != 3 || !read_number(argv[1], &first) || !read_number(argv[2], &count)) {
        fprintf(stderr, "usage: config_epoch_model FIRST COUNT\n");
        return 2;
    }
    if (find_failure(first, count, MUTATION_NONE)) {
        return 1;
    }
    printf("lives=%ld changes=%ld commands=%ld crashes=%ld lost_disks=%ld healed=%ld\n", count,
           totals.changes, totals.commands, totals.crashes, totals.lost_disks, totals.healed);
    int status = 0;
    for (enum mutation mutation = MUTATION_NONE + 1; mutation < MUTATIONS; mutation++) {
        printf("If %s, ", mutation_names[mutation]);
        if (!find_failure(first, count, mutation)) {
            printf("NO LIFE FAILS\n");
            status = 1;
        }
    }
    return status;
}
