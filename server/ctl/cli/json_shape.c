#include "server/ctl/cli/json_shape.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "rpc/base/buf.h"
#include "server/ctl/ctl.h"

static const char *const type_names[] = {
    [JSON_SHAPE_STRING] = "a string",
    [JSON_SHAPE_INTEGER] = "an integer",
    [JSON_SHAPE_BOOLEAN] = "true or false",
    [JSON_SHAPE_OBJECT] = "an object",
    [JSON_SHAPE_ARRAY] = "an array, even for one item",
    [JSON_SHAPE_STRINGS] = "an array of strings",
    [JSON_SHAPE_INTEGERS] = "an array of integers",
};

static bool is_array_of(const json_t *value, json_type type)
{
    for (size_t i = 0; i < json_array_size(value); i++) {
        if (json_typeof(json_array_get(value, i)) != type) {
            return false;
        }
    }
    return json_is_array(value);
}

static bool has_type(const json_t *value, enum json_shape_type type)
{
    switch (type) {
        case JSON_SHAPE_STRING:
            return json_is_string(value);
        case JSON_SHAPE_INTEGER:
            return json_is_integer(value);
        case JSON_SHAPE_BOOLEAN:
            return json_is_boolean(value);
        case JSON_SHAPE_OBJECT:
            return json_is_object(value);
        case JSON_SHAPE_ARRAY:
            return json_is_array(value);
        case JSON_SHAPE_STRINGS:
            return is_array_of(value, JSON_STRING);
        case JSON_SHAPE_INTEGERS:
            return is_array_of(value, JSON_INTEGER);
    }
    return false;
}

static const struct json_shape_field *find_field(const struct json_shape_field *fields,
                                                 const char *key)
{
    for (; fields->key != NULL; fields++) {
        if (strcmp(fields->key, key) == 0) {
            return fields;
        }
    }
    return NULL;
}

static void report_unknown(const char *place,
                           const char *key,
                           const struct json_shape_field *fields)
{
    struct buf keys = BUF_EMPTY;
    for (; fields->key != NULL; fields++) {
        buf_put_u8(&keys, ' ');
        buf_append(&keys, fields->key, strlen(fields->key));
    }
    buf_put_u8(&keys, '\0');
    ctl_error("%s: unknown key \"%.60s\"; valid keys are:%s", place, key, (const char *)keys.data);
    buf_close(&keys);
}

bool json_shape_check(const json_t *value,
                      const struct json_shape_field *fields,
                      const char *place_format,
                      ...)
{
    char place[1024];
    va_list arguments;
    va_start(arguments, place_format);
    vsnprintf(place, sizeof place, place_format, arguments);
    va_end(arguments);
    if (!json_is_object(value)) {
        ctl_error("%s must be an object", place);
        return false;
    }

    const char *key;
    const json_t *member;
    json_object_foreach((json_t *)(uintptr_t)value, key, member)
    {
        const struct json_shape_field *field = find_field(fields, key);
        if (field == NULL) {
            report_unknown(place, key, fields);
            return false;
        }
        if (!json_is_null(member) && !has_type(member, field->type)) {
            ctl_error("%s: \"%s\" must be %s", place, key, type_names[field->type]);
            return false;
        }
    }
    return true;
}
