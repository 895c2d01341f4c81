/* Log lines as JSON. */
#include <criterion/criterion.h>
#include <jansson.h>
#include <string.h>

#include "server/system/log/log_json.h"

static const char *const cases[][3] = {
    {"stopped", "event", "stopped"},
    {"e a= b=2", "a", ""},
    {"e dir=/my data b=2", "dir", "/my data"},
    {"e a=\"x b=1: y\" c=2", "a", "x b=1: y"},
    {"e a=\"the \"x\" is bad\" c=2", "a", "the \"x\" is bad"},
    {"e a=\"cut off", "a", "cut off"},
    {"e a=\\x22\n\xff", "a", "\\x22\\x0a\\xff"},
    {"e group='g: host=h", "group", "'g:"},
    {"raftlog_e error='I/O error': set a=b", "error", "I/O error"},
    {"raftlog_e node=1: set a=b", "message", "set a=b"},
};

Test(log_json, finds_fields_and_is_valid_at_any_size)
{
    enum { HEAD = 6, ROOM = 100 };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        for (size_t size = 0; size <= ROOM; size++) {
            char line[HEAD + ROOM + 2] = "{\"t\":0";
            size_t len = log_json_members(line + HEAD, size, cases[i][0]);
            cr_assert(len <= size && line[HEAD + size] == '\0');
            line[HEAD + len] = '}';
            json_t *object = json_loadb(line, HEAD + len + 1, 0, NULL);
            cr_assert_not_null(object, "%s", line);
            if (size == ROOM) {
                cr_assert_str_eq(json_string_value(json_object_get(object, cases[i][1])),
                                 cases[i][2]);
            }
            json_decref(object);
        }
    }
}
