/* Requests and responses of both APIs have one shape: the last field of the message is the array of
 * topics, and the last field of a topic is the array of its partitions. In a response, that of a
 * partition is its error. */
#include "server/driver/portions.h"

#include "rpc/ensure.h"
#include "rpc/errors.h"
#include "rpc/schema.h"

/* A message, a topic or a partition. */
struct item {
    const struct kafka_schema *schema;
    uint8_t *bytes;
};

struct place {
    int32_t topic;
    int32_t partition;
};

struct portions {
    struct arena *arena;
    struct item request;
    struct item response;
    struct item portion; /* the present one */
    struct place begin;  /* of the present portion in the request */
    struct place end;
};

/* ---- The array that an item ends with ---- */

static const struct kafka_field *last_of(struct item item, enum kafka_kind kind)
{
    const struct kafka_field *field = &item.schema->fields[item.schema->field_count - 1];
    ensure(field->kind == kind);
    return field;
}

static const struct kafka_field *array_of(struct item item)
{
    return last_of(item, KIND_array);
}

static int32_t count_of(struct item item)
{
    int32_t count;
    memcpy(&count, item.bytes + array_of(item)->count_offset, sizeof count);
    return count;
}

static struct item element_of(struct item item, int32_t at)
{
    struct item element = {.schema = array_of(item)->element()};
    memcpy(&element.bytes, item.bytes + array_of(item)->offset, sizeof element.bytes);
    element.bytes += (size_t)at * element.schema->size;
    return element;
}

static void set_array(struct item item, void *elements, int32_t count)
{
    memcpy(item.bytes + array_of(item)->offset, &elements, sizeof elements);
    memcpy(item.bytes + array_of(item)->count_offset, &count, sizeof count);
}

/* Makes [to] a copy of [from], but with an array of [count] elements that are still to be filled.
 */
static void copy_head(struct item to, struct item from, int32_t count, struct arena *arena)
{
    memcpy(to.bytes, from.bytes, from.schema->size);
    set_array(to, arena_alloc_raw(arena, (size_t)count * array_of(to)->element()->size), count);
}

/* ---- Portions ---- */

/* What a portion may still take. */
struct room {
    int32_t partitions;
    int64_t metadata_bytes;
};

static const struct room whole_room = {PORTIONS_PARTITIONS, PORTIONS_METADATA_BYTES};

static int64_t metadata_bytes_of(struct item partition)
{
    const struct offset_commit_request_partition *commit = (const void *)partition.bytes;
    return partition.schema == offset_commit_request_partition_schema()
               ? (int64_t)commit->committed_metadata.len
               : 0;
}

/* Returns how many partitions of the topic, from [first] on, fit into the room, and takes their
 * room. An empty portion takes one in any case. */
static int32_t take(struct item topic, int32_t first, struct room *room)
{
    int32_t at = first;
    for (; at < count_of(topic) && room->partitions > 0; at++) {
        room->metadata_bytes -= metadata_bytes_of(element_of(topic, at));
        if (room->metadata_bytes < 0 && room->partitions < PORTIONS_PARTITIONS) {
            room->partitions = 0;
            break;
        }
        room->partitions--;
    }
    return at - first;
}

static bool fits(struct item request)
{
    struct room room = whole_room;
    bool does = count_of(request) <= PORTIONS_TOPICS;
    for (int32_t i = 0; does && i < count_of(request); i++) {
        struct item topic = element_of(request, i);
        does = take(topic, 0, &room) == count_of(topic);
    }
    return does;
}

struct portions *portions_new(const struct api *api, const void *request, struct arena *arena)
{
    struct item whole = {api->request(), (uint8_t *)(uintptr_t)request};
    if ((api->key != API_OffsetCommit && api->key != API_OffsetDelete) || fits(whole)) {
        return NULL;
    }
    struct portions *portions = arena_alloc(arena, sizeof *portions);
    portions->arena = arena;
    portions->request = whole;
    portions->response.schema = api->response();
    portions->portion = (struct item){whole.schema, arena_alloc(arena, whole.schema->size)};
    copy_head(portions->portion, whole, PORTIONS_TOPICS, arena);
    return portions;
}

const void *portions_next(struct portions *portions)
{
    struct place *end = &portions->end;
    int32_t topics = 0;
    struct room room = whole_room;
    portions->begin = *end;
    while (end->topic < count_of(portions->request) && topics < PORTIONS_TOPICS) {
        struct item whole = element_of(portions->request, end->topic);
        int32_t left = count_of(whole) - end->partition;
        int32_t taken = take(whole, end->partition, &room);
        if (taken == 0 && left > 0) {
            break;
        }
        struct item part = element_of(portions->portion, topics++);
        memcpy(part.bytes, whole.bytes, whole.schema->size);
        set_array(part, taken == 0 ? NULL : element_of(whole, end->partition).bytes, taken);
        *end = taken == left ? (struct place){end->topic + 1, 0}
                             : (struct place){end->topic, end->partition + taken};
    }
    set_array(portions->portion, element_of(portions->portion, 0).bytes, topics);
    return topics == 0 ? NULL : portions->portion.bytes;
}

static void answer_topic(struct portions *portions, struct place at, struct item part)
{
    struct item whole = element_of(portions->response, at.topic);
    if (at.partition == 0) {
        copy_head(whole, part, count_of(element_of(portions->request, at.topic)), portions->arena);
    }
    if (count_of(part) > 0) {
        struct item to = element_of(whole, at.partition);
        memcpy(to.bytes, element_of(part, 0).bytes, (size_t)count_of(part) * to.schema->size);
    }
}

/* The error of a partition that says that the node cannot serve now; NONE: there is none. */
static int16_t find_outage(struct item topic)
{
    for (int32_t i = 0; i < count_of(topic); i++) {
        struct item partition = element_of(topic, i);
        int16_t error;
        memcpy(&error, partition.bytes + last_of(partition, KIND_i16)->offset, sizeof error);
        if (error == KAFKA_REQUEST_TIMED_OUT || error == KAFKA_NOT_COORDINATOR ||
            error == KAFKA_COORDINATOR_NOT_AVAILABLE ||
            error == KAFKA_COORDINATOR_LOAD_IN_PROGRESS) {
            return error;
        }
    }
    return KAFKA_NONE;
}

int16_t portions_answer(struct portions *portions, const void *response)
{
    struct item answer = {portions->response.schema, (uint8_t *)(uintptr_t)response};
    if (count_of(answer) != count_of(portions->portion)) {
        portions->response = answer;
        portions->end.topic = count_of(portions->request);
        return KAFKA_NONE;
    }
    if (portions->response.bytes == NULL) {
        portions->response.bytes = arena_alloc(portions->arena, answer.schema->size);
        copy_head(portions->response, answer, count_of(portions->request), portions->arena);
    }
    int16_t outage = KAFKA_NONE;
    for (int32_t i = 0; i < count_of(answer); i++) {
        struct place at = {portions->begin.topic + i, i == 0 ? portions->begin.partition : 0};
        ensure(count_of(element_of(answer, i)) == count_of(element_of(portions->portion, i)));
        answer_topic(portions, at, element_of(answer, i));
        outage = outage != KAFKA_NONE ? outage : find_outage(element_of(answer, i));
    }
    return outage;
}

const void *portions_response(const struct portions *portions)
{
    return portions->response.bytes;
}
