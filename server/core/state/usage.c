#include "server/core/state/usage.h"

#include "rpc/base/memory.h"
#include "server/core/containers/hash.h"
#include "server/core/state/state_size.h"
#include "server/core/state/topic/shard_names.h"
#include "server/core/state/topic/topic.h"

struct usage_account {
    uint64_t creator;
    struct usage usage;
    struct usage_account *prev;
    struct usage_account *next;
};

struct usage usage_of_group(const struct group *group)
{
    return (struct usage){
        .groups = 1,
        .stored_size = state_size_of_group(group->name),
        .members_size = group->size,
    };
}

struct usage usage_of_topic(const struct topic *topic)
{
    int64_t size = state_size_of_topic(topic->name, topic->partitions_count);
    if (topic->labels != NULL) {
        size += STATE_SIZE_LABELS + (int64_t)topic->partitions_count * STATE_SIZE_LABEL;
        size += shard_names_counts(topic).name_bytes;
    }
    return (struct usage){.topics = 1, .partitions = topic->partitions_count, .stored_size = size};
}

void usage_add(struct usage *sum, struct usage more, int sign)
{
    sum->groups += sign * more.groups;
    sum->topics += sign * more.topics;
    sum->partitions += sign * more.partitions;
    sum->offsets += sign * more.offsets;
    sum->stored_size += sign * more.stored_size;
    sum->members_size += sign * more.members_size;
}

static bool is_nothing(struct usage usage)
{
    return usage.groups == 0 && usage.topics == 0 && usage.partitions == 0 && usage.offsets == 0 &&
           usage.stored_size == 0 && usage.members_size == 0;
}

static bool has_creator(const void *account, const void *creator)
{
    return ((const struct usage_account *)account)->creator == *(const uint64_t *)creator;
}

static struct usage_account *find(const struct usage_ledger *ledger, uint64_t creator)
{
    if (ledger->recent != NULL && ledger->recent->creator == creator) {
        return ledger->recent;
    }
    return table_find(&ledger->by_creator, hash_of_id(creator), has_creator, &creator);
}

static struct usage_account *open_account(struct usage_ledger *ledger, uint64_t creator)
{
    struct usage_account *account = memory_new(sizeof *account);
    account->creator = creator;
    account->next = ledger->first;
    if (account->next != NULL) {
        account->next->prev = account;
    }
    ledger->first = account;
    table_put(&ledger->by_creator, hash_of_id(creator), account);
    return account;
}

static void close_account(struct usage_ledger *ledger, struct usage_account *account)
{
    if (account->prev != NULL) {
        account->prev->next = account->next;
    } else {
        ledger->first = account->next;
    }
    if (account->next != NULL) {
        account->next->prev = account->prev;
    }
    table_remove(&ledger->by_creator, hash_of_id(account->creator), account);
    ledger->recent = NULL;
    free(account);
}

void usage_ledger_add(struct usage_ledger *ledger, uint64_t creator, struct usage more, int sign)
{
    if (creator == 0 || is_nothing(more)) {
        return;
    }
    struct usage_account *account = find(ledger, creator);
    if (account == NULL) {
        account = open_account(ledger, creator);
    }
    ledger->recent = account;
    usage_add(&account->usage, more, sign);
    if (is_nothing(account->usage)) {
        close_account(ledger, account);
    }
}

struct usage usage_ledger_find(const struct usage_ledger *ledger, uint64_t creator)
{
    const struct usage_account *account = find(ledger, creator);
    return account == NULL ? (struct usage){0} : account->usage;
}

bool usage_ledger_equal(const struct usage_ledger *a, const struct usage_ledger *b)
{
    for (const struct usage_account *account = a->first; account != NULL; account = account->next) {
        struct usage difference = usage_ledger_find(b, account->creator);
        usage_add(&difference, account->usage, -1);
        if (!is_nothing(difference)) {
            return false;
        }
    }
    return a->by_creator.count == b->by_creator.count;
}

void usage_ledger_close(struct usage_ledger *ledger)
{
    while (ledger->first != NULL) {
        close_account(ledger, ledger->first);
    }
    table_close(&ledger->by_creator);
}
