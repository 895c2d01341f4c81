/* min() and max() of two numbers, in their common type. They are function calls, so each argument
 * is evaluated once, and -Wconversion reports one whose sign could change. */
#ifndef RPC_BASE_MINMAX_H
#define RPC_BASE_MINMAX_H

#define MINMAX_DEFINE(suffix, type)                 \
    static inline type min_##suffix(type a, type b) \
    {                                               \
        return a < b ? a : b;                       \
    }                                               \
    static inline type max_##suffix(type a, type b) \
    {                                               \
        return a > b ? a : b;                       \
    }

MINMAX_DEFINE(i, int)
MINMAX_DEFINE(u, unsigned)
MINMAX_DEFINE(l, long)
MINMAX_DEFINE(ul, unsigned long)
MINMAX_DEFINE(ll, long long)
MINMAX_DEFINE(ull, unsigned long long)
MINMAX_DEFINE(d, double)

/* clang-format off */
#define MINMAX_SELECT(f, a, b)                     \
    _Generic((a) + (b),                            \
             double: f##_d,                        \
             int: f##_i, unsigned: f##_u,          \
             long: f##_l, unsigned long: f##_ul,   \
             long long: f##_ll, unsigned long long: f##_ull)
/* clang-format on */

#define min(a, b) MINMAX_SELECT(min, a, b)(a, b)
#define max(a, b) MINMAX_SELECT(max, a, b)(a, b)

#endif
