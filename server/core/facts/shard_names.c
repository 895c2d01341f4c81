#include "server/core/facts/shard_names.h"

#include "server/core/facts/topic.h"

static struct span write_number(int32_t number, struct shard_digits *digits)
{
    char *end = digits->text + sizeof digits->text;
    char *at = end;
    do {
        *--at = (char)('0' + number % 10);
        number /= 10;
    } while (number > 0);
    return span_of(at, (size_t)(end - at));
}

/* A number has one name only, so "07" is none. */
static int32_t read_number(struct span name, int32_t count)
{
    int32_t number = 0;
    if (name.len == 0 || (name.len > 1 && name.data[0] == '0')) {
        return -1;
    }
    for (size_t i = 0; i < name.len; i++) {
        number = 10 * number + name.data[i] - '0';
        if (name.data[i] < '0' || name.data[i] > '9' || number >= count) {
            return -1;
        }
    }
    return number;
}

struct span shard_names_of(const struct topic *topic,
                           int32_t partition,
                           struct shard_digits *digits)
{
    (void)topic;
    return write_number(partition, digits);
}

int32_t shard_names_find(const struct topic *topic, struct span name)
{
    return read_number(name, topic->partitions_count);
}
