#include <criterion/criterion.h>

#include "rpc/base/decimal.h"
#include "rpc/base/minmax.h"

Test(decimal, accepts_only_digits_up_to_the_limit)
{
    static const char *const invalid[] = {
        NULL, "", "-1", "+1", " 1", "1 ", "1:", "/", "9223372036854775808", "18446744073709551617"};
    for (size_t i = 0; i < sizeof invalid / sizeof invalid[0]; i++) {
        cr_assert_eq(decimal_parse(span_from_cstr(invalid[i]), INT64_MAX), -1, "case %zu", i);
    }
    cr_assert_eq(decimal_parse(SPAN_LITERAL("9223372036854775807"), INT64_MAX), INT64_MAX);
    cr_assert_eq(decimal_parse(SPAN_LITERAL("007"), 7), 7);
    cr_assert_eq(decimal_parse(SPAN_LITERAL("8"), 7), -1);
}

Test(decimal, take_leaves_the_rest)
{
    struct span text = SPAN_LITERAL("12 x");
    cr_assert_eq(decimal_take(&text), 12);
    cr_assert_eq(decimal_take(&text), -1);
    cr_assert(span_equal(text, SPAN_LITERAL(" x")));
}

Test(minmax, keeps_sign_and_width)
{
    cr_assert_eq(min(INT64_MIN, UINT32_MAX), INT64_MIN);
    cr_assert_eq(max(1, UINT64_MAX), UINT64_MAX);
    cr_assert_eq(max(0, 0.5), 0.5);
}
