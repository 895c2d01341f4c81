#include "server/http/json/body.h"
#include "rpc/base/memory.h"
#include "server/core/state/topic/label_list.h"

#include <inttypes.h>
#include <string.h>

#include "rpc/kafka/errors.h"
#include "server/http/exchange.h"
#include "server/http/respond.h"

bool body_reject(struct exchange *exchange, const char *name, const char *expected)
{
    respond_error(exchange, HTTP_STATUS_BAD_REQUEST, KAFKA_INVALID_REQUEST,
                  "The field \"%s\" must be %s.", name, expected);
    return false;
}

/* Whether [name] is a whole word of [names], which are separated by blanks. */
static bool is_among(const char *names, const char *name)
{
    size_t len = strlen(name);
    if (len == 0 || strchr(name, ' ') != NULL) {
        return false;
    }
    for (const char *at = strstr(names, name); at != NULL; at = strstr(at + len, name)) {
        bool begins_word = at == names || at[-1] == ' ';
        bool ends_word = at[len] == ' ' || at[len] == '\0';
        if (begins_word && ends_word) {
            return true;
        }
    }
    return false;
}

bool body_has_only(struct exchange *exchange, yyjson_val *object, const char *names)
{
    if (!yyjson_is_obj(object)) {
        respond_error(exchange, HTTP_STATUS_BAD_REQUEST, KAFKA_INVALID_REQUEST,
                      "Expected a JSON object with the fields %s.", names);
        return false;
    }

    yyjson_obj_iter members = yyjson_obj_iter_with(object);
    while (yyjson_obj_iter_has_next(&members)) {
        const char *name = yyjson_get_str(yyjson_obj_iter_next(&members));
        if (!is_among(names, name)) {
            respond_error(exchange, HTTP_STATUS_BAD_REQUEST, KAFKA_INVALID_REQUEST,
                          "Unknown field \"%.60s\". Valid fields are: %s.", name, names);
            return false;
        }
    }
    return true;
}

bool body_text(struct exchange *exchange, yyjson_val *object, const char *name, struct span *out)
{
    yyjson_val *value = body_field(object, name);
    if (!yyjson_is_str(value)) {
        return body_reject(exchange, name, "a string");
    }
    *out = json_body_text(value);
    return true;
}

bool body_optional_text(struct exchange *exchange,
                        yyjson_val *object,
                        const char *name,
                        struct span *out)
{
    if (!body_has_field(object, name)) {
        return true;
    }
    return body_text(exchange, object, name, out);
}

bool body_has_field(yyjson_val *object, const char *name)
{
    return body_field(object, name) != NULL;
}

bool body_flag(struct exchange *exchange, yyjson_val *object, const char *name, bool *out)
{
    yyjson_val *value = body_field(object, name);
    *out = yyjson_is_true(value);
    if (value != NULL && !yyjson_is_bool(value)) {
        return body_reject(exchange, name, "true or false");
    }
    return true;
}

bool body_texts(struct exchange *exchange,
                yyjson_val *object,
                const char *name,
                int32_t max,
                struct span **out,
                int32_t *count)
{
    yyjson_val *list = body_field(object, name);
    bool is_short_array = yyjson_is_arr(list) && yyjson_arr_size(list) <= (size_t)max;
    bool is_good = list == NULL || is_short_array;

    *count = is_good ? (int32_t)yyjson_arr_size(list) : 0;
    *out = arena_alloc_raw(&exchange->arena, (size_t)*count * sizeof **out);
    yyjson_arr_iter items = yyjson_arr_iter_with(list);
    for (int32_t i = 0; is_good && i < *count; i++) {
        yyjson_val *text = yyjson_arr_iter_next(&items);
        is_good = yyjson_is_str(text);
        (*out)[i] = json_body_text(text);
    }
    if (!is_good && max == INT32_MAX) {
        body_reject(exchange, name, "an array of strings");
    } else if (!is_good) {
        respond_error(exchange, HTTP_STATUS_BAD_REQUEST, KAFKA_INVALID_REQUEST,
                      "The field \"%s\" must be an array of at most %d strings.", name, max);
    }
    return is_good;
}

bool body_labels(struct exchange *exchange, yyjson_val *object, const char *name, struct span *out)
{
    if (body_field(object, name) == NULL) {
        return true;
    }
    struct span *labels;
    int32_t count;
    if (!body_texts(exchange, object, name, LIMIT_TOPIC_LABELS, &labels, &count)) {
        return false;
    }

    size_t bytes = 0;
    for (int32_t i = 0; i < count; i++) {
        if (!label_is_legal(labels[i])) {
            return body_reject(exchange, name, "a list of labels. Each has " LABEL_FORM);
        }
        bytes += labels[i].len + 1;
    }
    uint8_t *list = arena_alloc_raw(&exchange->arena, bytes);
    uint8_t *at = list;
    for (int32_t i = 0; i < count; i++) {
        memory_put(&at, labels[i]);
        *at++ = ',';
    }
    *out = count == 0 ? SPAN_EMPTY : span_of(list, bytes - 1);
    return true;
}

bool body_number(struct exchange *exchange,
                 yyjson_val *object,
                 const char *name,
                 int64_t min,
                 int64_t max,
                 const int64_t *absent,
                 int64_t *out)
{
    yyjson_val *value = body_field(object, name);
    if (absent != NULL && value == NULL) {
        *out = *absent;
        return true;
    }

    int64_t number = yyjson_get_sint(value);
    bool is_in_range = number >= min && number <= max;
    if (!yyjson_is_sint(value) || !is_in_range) {
        respond_error(exchange, HTTP_STATUS_BAD_REQUEST, KAFKA_INVALID_REQUEST,
                      "The field \"%s\" must be an integer from %" PRId64 " to %" PRId64 ".", name,
                      min, max);
        return false;
    }
    *out = number;
    return true;
}

bool body_optional_int32(struct exchange *exchange,
                         yyjson_val *object,
                         const char *name,
                         int32_t *out)
{
    const int64_t absent = *out;
    int64_t number;
    if (!body_number(exchange, object, name, 0, INT32_MAX, &absent, &number)) {
        return false;
    }
    *out = (int32_t)number;
    return true;
}
