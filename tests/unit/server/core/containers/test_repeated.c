/* Names that a request has more than once. */
#include <criterion/criterion.h>

#include "server/core/containers/repeated.h"
#include "server/core/limits.h"

static_assert((int)REPEATED_NAME_BYTES >= LIMIT_TOPIC_NAME_BYTES &&
                  (int)REPEATED_NAME_BYTES >= LIMIT_USER_NAME_BYTES,
              "all valid names are compared");

Test(repeated, a_name_that_is_too_long_repeats_no_other)
{
    enum { MOST = REPEATED_NAME_BYTES };
    static const uint8_t a[MOST + 1], b[MOST + 1] = {[MOST] = 'b'};
    struct span names[] = {{a, MOST + 1}, {b, MOST + 1}, {a, MOST},
                           {a, MOST + 1}, {b, MOST},     {a, 0}};
    uint8_t expected[] = {0, 0, REPEATED_FIRST, 0, REPEATED_LATER, 0};
    struct arena arena;
    arena_init(&arena, 1 << 20);
    cr_assert_arr_eq(repeated_names(&arena, names, 6), expected, sizeof expected);
    arena_close(&arena);
}
