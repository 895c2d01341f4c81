#include "server/core/state/usage.h"

#include "rpc/base/memory.h"
#include "server/core/containers/hash.h"
#include "server/core/state/state_size.h"
#include "server/core/state/topic/shard_names.h"
#include "server/core/state/topic/topic.h"

struct usage_entry {
    uint64_t account;
    struct usage usage;
    struct usage_entry *prev;
    struct usage_entry *next;
};

bool usage_may_claim(const struct group *group, uint64_t account)
{
    if (account == group->account) {
        return false;
    }
    /* An address only stands in for the first user. */
    if (usage_is_user(account) && !usage_is_user(group->account)) {
        return true;
    }
    return !group_has_had_members(group);
}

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
    if (topic->requirements != NULL) {
        size += state_size_of_requirements(topic->partitions_count);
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

static bool has_account(const void *entry, const void *account)
{
    return ((const struct usage_entry *)entry)->account == *(const uint64_t *)account;
}

static struct usage_entry *find(const struct usage_ledger *ledger, uint64_t account)
{
    if (ledger->recent != NULL && ledger->recent->account == account) {
        return ledger->recent;
    }
    return table_find(&ledger->by_account, hash_of_id(account), has_account, &account);
}

static struct usage_entry *open_entry(struct usage_ledger *ledger, uint64_t account)
{
    struct usage_entry *entry = memory_new(sizeof *entry);
    entry->account = account;
    entry->next = ledger->first;
    if (entry->next != NULL) {
        entry->next->prev = entry;
    }
    ledger->first = entry;
    table_put(&ledger->by_account, hash_of_id(account), entry);
    return entry;
}

static void close_entry(struct usage_ledger *ledger, struct usage_entry *entry)
{
    if (entry->prev != NULL) {
        entry->prev->next = entry->next;
    } else {
        ledger->first = entry->next;
    }
    if (entry->next != NULL) {
        entry->next->prev = entry->prev;
    }
    table_remove(&ledger->by_account, hash_of_id(entry->account), entry);
    ledger->recent = NULL;
    free(entry);
}

void usage_ledger_add(struct usage_ledger *ledger, uint64_t account, struct usage more, int sign)
{
    if (account == 0 || is_nothing(more)) {
        return;
    }
    struct usage_entry *entry = find(ledger, account);
    if (entry == NULL) {
        entry = open_entry(ledger, account);
    }
    ledger->recent = entry;
    usage_add(&entry->usage, more, sign);
    if (is_nothing(entry->usage)) {
        close_entry(ledger, entry);
    }
}

struct usage usage_ledger_find(const struct usage_ledger *ledger, uint64_t account)
{
    const struct usage_entry *entry = find(ledger, account);
    return entry == NULL ? (struct usage){0} : entry->usage;
}

bool usage_ledger_equal(const struct usage_ledger *a, const struct usage_ledger *b)
{
    for (const struct usage_entry *entry = a->first; entry != NULL; entry = entry->next) {
        struct usage difference = usage_ledger_find(b, entry->account);
        usage_add(&difference, entry->usage, -1);
        if (!is_nothing(difference)) {
            return false;
        }
    }
    return a->by_account.count == b->by_account.count;
}

void usage_ledger_close(struct usage_ledger *ledger)
{
    while (ledger->first != NULL) {
        close_entry(ledger, ledger->first);
    }
    table_close(&ledger->by_account);
}
