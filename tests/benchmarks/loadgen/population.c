#include "tests/benchmarks/loadgen/population.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "tests/benchmarks/loadgen/member.h"

const char population_topic[TOPIC_NAME_BYTES + 1] = "load-topic-1";

/* xorshift64*. Only makes sure that members do not act in step. */
unsigned population_chance(struct population *population, unsigned n)
{
    population->chance ^= population->chance >> 12;
    population->chance ^= population->chance << 25;
    population->chance ^= population->chance >> 27;
    return n == 0 ? 0 : (unsigned)((population->chance * UINT64_C(0x2545F4914F6CDD1D) >> 33) % n);
}

static void init_group(struct population *population, struct population_group *group, int number)
{
    const struct population_options *options = &population->options;
    *group =
        (struct population_group){.population = population, .number = number, .settled_at = -1};
    group->churns = number < options->churning;
    snprintf(group->name, sizeof group->name, "load%03u-%08u", (unsigned)options->run % 1000,
             (unsigned)number % 100000000);
    int share = options->members / options->groups;
    group->members_count = share + (number < options->members % options->groups);
    group->members = calloc((size_t)group->members_count + 1, sizeof *group->members);
    group->offsets = calloc((size_t)options->partitions, sizeof *group->offsets);
    ensure(group->members != NULL && group->offsets != NULL);
    for (int i = 0; i < group->members_count; i++) {
        member_init(&group->members[i], group, i);
    }
    uv_timer_init(population->loop, &group->churn_timer);
    group->churn_timer.data = group;
}

bool population_init(struct population *population,
                     uv_loop_t *loop,
                     const struct population_options *options,
                     const char *bootstrap)
{
    *population = (struct population){.loop = loop, .options = *options, .chance = uv_hrtime() | 1};
    if (!directory_init(&population->directory, loop, bootstrap, options->request_ms)) {
        return false;
    }
    population->groups = calloc((size_t)options->groups, sizeof *population->groups);
    ensure(population->groups != NULL);
    for (int i = 0; i < options->groups; i++) {
        init_group(population, &population->groups[i], i);
    }
    return true;
}

struct load_member *population_any_member(struct population *population)
{
    unsigned n = population_chance(population, (unsigned)population->options.groups);
    struct population_group *group = &population->groups[n];
    return &group->members[population_chance(population, (unsigned)group->members_count)];
}

/* ---- Forming ---- */

static void begin_more(struct population *population)
{
    int forming_max = population->options.forming_max;
    while (population->begun < population->options.groups &&
           population->begun - population->formed < forming_max) {
        struct population_group *group = &population->groups[population->begun++];
        for (int i = 0; i < group->members_count; i++) {
            member_start(&group->members[i]);
        }
    }
}

static void formed(struct population_group *group)
{
    struct population *population = group->population;
    for (int i = 0; population->parks && i < group->members_count; i++) {
        member_park(&group->members[i]);
    }
    population->formed++;
    begin_more(population);
    if (population->formed == population->options.groups) {
        population->on_formed(population->ctx);
    }
}

void population_form(struct population *population,
                     bool parks,
                     void (*on_formed)(void *ctx),
                     void *ctx)
{
    population->parks = parks;
    population->on_formed = on_formed;
    population->ctx = ctx;
    begin_more(population);
}

void population_member_stable(struct load_member *member, bool is_stable)
{
    struct population_group *group = member->group;
    group->stable += is_stable ? 1 : -1;
    group->population->stable += is_stable ? 1 : -1;
    bool is_complete = group->stable == group->members_count;
    if (is_complete && group->population->on_formed != NULL && !group->is_formed) {
        group->is_formed = true;
        formed(group);
    }
}

bool population_is_stable(const struct population *population)
{
    return population->stable == population->options.members;
}

/* ---- Churn ---- */

static void on_churn(uv_timer_t *timer);

static void churn_later(struct population_group *group)
{
    unsigned ms = group->population->options.churn_ms;
    uv_timer_start(&group->churn_timer, on_churn, 1 + population_chance(group->population, 2 * ms),
                   0);
}

static struct load_member *member_away(struct population_group *group)
{
    for (int i = 0; i < group->members_count; i++) {
        if (group->members[i].phase == MEMBER_AWAY) {
            return &group->members[i];
        }
    }
    return NULL;
}

static void on_churn(uv_timer_t *timer)
{
    struct population_group *group = timer->data;
    struct load_member *away = member_away(group);
    unsigned pick = population_chance(group->population, (unsigned)group->members_count);
    if (group->population->is_held) {
        /* later */
    } else if (away != NULL) {
        member_start(away);
    } else if (!group->population->is_calm && group->members[pick].phase == MEMBER_STABLE) {
        member_leave(&group->members[pick]);
    }
    churn_later(group);
}

void population_settle(struct population *population)
{
    for (int i = 0; i < population->options.groups; i++) {
        struct population_group *group = &population->groups[i];
        if (group->churns) {
            churn_later(group);
        } else {
            group->settled_at = group->generation;
        }
    }
}

void population_calm(struct population *population)
{
    population->is_calm = true;
}
