/* Checks the keys and types of an object in a file. Jansson's getters take a value of another type
 * for an empty one, so a mistake would otherwise go unnoticed. */
#ifndef SERVER_CTL_CLI_JSON_SHAPE_H
#define SERVER_CTL_CLI_JSON_SHAPE_H

#include <jansson.h>

enum json_shape_type {
    JSON_SHAPE_STRING,
    JSON_SHAPE_INTEGER,
    JSON_SHAPE_BOOLEAN,
    JSON_SHAPE_OBJECT,
    JSON_SHAPE_ARRAY,
    JSON_SHAPE_STRINGS, /* an array of them */
    JSON_SHAPE_INTEGERS,
};

struct json_shape_field {
    const char *key; /* NULL ends an array of fields */
    enum json_shape_type type;
};

/* Whether [value] is an object that has only these [fields]. Each may be missing, or null, which
 * jq writes for a missing one. Otherwise it prints an error that begins with the formatted
 * place. */
[[gnu::format(printf, 3, 4)]] bool json_shape_check(const json_t *value,
                                                    const struct json_shape_field *fields,
                                                    const char *place_format,
                                                    ...);

#endif
