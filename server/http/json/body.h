/* Reads and validates the fields of a JSON request body. If a field is invalid, each function
 * responds with status 400 and returns false. */
#ifndef SERVER_HTTP_JSON_BODY_H
#define SERVER_HTTP_JSON_BODY_H

#include <stdint.h>

#include "rpc/base/span.h"
#include "server/http/json/json_body.h"

struct exchange;

/* Checks that [object] has no members but [names], which are separated by blanks. */
bool body_has_only(struct exchange *exchange, yyjson_val *object, const char *names);

/* Responds that the field must be [expected], such as "a string". Always returns false. */
bool body_reject(struct exchange *exchange, const char *name, const char *expected);

/* The field's value, or NULL if it is missing or null. Never sends a response. */
static inline yyjson_val *body_field(yyjson_val *object, const char *name)
{
    yyjson_val *value = yyjson_obj_get(object, name);
    return yyjson_is_null(value) ? NULL : value;
}

/* Whether the field is present and not null. Never sends a response. */
bool body_has_field(yyjson_val *object, const char *name);

/* The member must be there. [out] borrows from the exchange. */
bool body_text(struct exchange *exchange, yyjson_val *object, const char *name, struct span *out);

/* The same, but a member that is missing or null leaves [out] unchanged. */
bool body_optional_text(struct exchange *exchange,
                        yyjson_val *object,
                        const char *name,
                        struct span *out);

/* A boolean, which is false if the member is missing or null. */
bool body_flag(struct exchange *exchange, yyjson_val *object, const char *name, bool *out);

/* A list of strings, which borrow from the exchange. It is empty if the member is missing.
 * [max] is INT32_MAX if the coordinator checks the length. */
bool body_texts(struct exchange *exchange,
                yyjson_val *object,
                const char *name,
                int32_t max,
                struct span **out,
                int32_t *count);

/* A list of labels, as one text in the exchange's arena (core/state/topic/label_list.h). [out] is
 * unchanged if the member is missing or null. */
bool body_labels(struct exchange *exchange, yyjson_val *object, const char *name, struct span *out);

/* [absent]: the value if the member is missing or null. If [absent] is NULL, the member must be
 * there. */
bool body_number(struct exchange *exchange,
                 yyjson_val *object,
                 const char *name,
                 int64_t min,
                 int64_t max,
                 const int64_t *absent,
                 int64_t *out);

/* An integer from 0 to INT32_MAX. A member that is missing or null leaves [out] unchanged. */
bool body_optional_int32(struct exchange *exchange,
                         yyjson_val *object,
                         const char *name,
                         int32_t *out);

#endif
