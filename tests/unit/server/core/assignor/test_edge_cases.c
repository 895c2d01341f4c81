/* Unusual input: nothing to assign or nobody to assign to, hostile targets, other orders of the
 * input, the limit on steps, and ids that are hard to tell apart. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "tests/unit/server/core/assignor/brute.h"

static void shuffle(struct instance *instance, uint64_t *state)
{
    for (int32_t i = instance->member_count - 1; i > 0; i--) {
        int32_t j = instance_below(state, i + 1);
        int32_t swap = instance->position[i];
        instance->position[i] = instance->position[j];
        instance->position[j] = swap;
    }
}

static void subscribe_at_random(struct instance *instance, uint64_t *state)
{
    for (int32_t i = 0; i < instance->member_count * instance->topic_count; i++) {
        instance->subscribed[i] = instance_below(state, 2) == 0;
    }
}

static void own_at_random(struct instance *instance, uint64_t *state)
{
    for (int32_t p = 0; p < instance->partition_count; p++) {
        instance->owner[p] = instance_below(state, instance->member_count + 1) - 1;
    }
}

Test(edges, input_may_lack_members_topics_or_partitions)
{
    static const struct {
        int32_t members;
        int32_t topics;
        int32_t sizes[2];
    } shapes[] = {{0, 0, {0}}, {0, 1, {5}}, {3, 0, {0}}, {3, 1, {0}}, {1, 2, {0, 100000}}};
    for (size_t i = 0; i < sizeof shapes / sizeof *shapes; i++) {
        struct instance instance;
        instance_init(&instance, shapes[i].members, shapes[i].topics, shapes[i].sizes);
        instance_solve(&instance, ASSIGNOR_UNIFORM); /* without subscriptions */
        instance_solve(&instance, ASSIGNOR_RANGE);
        instance_subscribe_all(&instance);
        instance_solve(&instance, ASSIGNOR_RANGE);
        instance_solve(&instance, ASSIGNOR_UNIFORM);
        if (shapes[i].members > 0) {
            cr_assert_eq(instance.loads[0], instance.partition_count);
        }
        instance_close(&instance);
    }
}

Test(edges, names)
{
    enum assignor_kind kind;
    cr_assert(assignor_find(SPAN_LITERAL("uniform"), &kind));
    cr_assert_eq(kind, ASSIGNOR_UNIFORM);
    cr_assert(assignor_find(SPAN_LITERAL("range"), &kind));
    cr_assert_eq(kind, ASSIGNOR_RANGE);
    cr_assert_not(assignor_find(SPAN_LITERAL("Range"), &kind));
    cr_assert_not(assignor_find(SPAN_NULL, &kind));
}

/* Two members name the same partitions as theirs, and one names partitions that do not exist. */
Test(edges, invalid_current_assignments)
{
    static const struct assignor_range impossible[] = {{-1, 0, 9},        {0, -5, 3},  {0, 0, 3},
                                                       {0, 3, INT32_MAX}, {1, 50, 60}, {7, 0, 1}};
    static const struct assignor_range same[] = {{0, 1, 2}, {1, 0, 1}};
    struct assignor_member members[] = {
        {.member_id = SPAN_LITERAL("b"), .current = impossible, .current_count = 6},
        {.member_id = SPAN_LITERAL("a"), .current = same, .current_count = 2}};
    struct assignor_topic topics[] = {{.partition_count = 4}, {.partition_count = 2}};
    struct assignor_subscription subscription = {(int32_t[]){0, 1}, 2};
    struct assignor_input input = {members, 2, topics, 2, &subscription, 1, 0, 0, false};
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    struct assignor_result result = assignor_assign(ASSIGNOR_UNIFORM, &input, &arena);
    cr_assert_eq(result.assignments[0].partition_count, 3);
    cr_assert_eq(result.assignments[1].partition_count, 3);
    /* Member a comes first and gets what both name: 0/1, 0/2 and 1/0. Member b keeps 0/0 and
     * 0/3. */
    cr_assert_eq(result.assignments[1].range_count, 2);
    cr_assert_eq(result.assignments[1].ranges[0].first, 1);
    cr_assert_eq(result.assignments[1].ranges[0].count, 2);
    cr_assert_eq(result.assignments[0].range_count, 3);
    arena_close(&arena);
}

Test(edges, the_order_of_the_input_does_not_matter)
{
    uint64_t state = 21;
    for (int i = 0; i < 200; i++) {
        struct instance instance;
        instance_init(&instance, 2 + instance_below(&state, 80), 4, (int32_t[]){40, 7, 90, 3});
        instance.id_salt = instance_random(&state);
        if (i % 2 == 0) {
            instance_subscribe_all(&instance);
        } else {
            subscribe_at_random(&instance, &state);
        }
        own_at_random(&instance, &state);
        for (int32_t m = 0; m < instance.member_count; m++) {
            instance.is_static[m] = instance_below(&state, 3) == 0;
        }
        for (int kind = 0; kind < 2; kind++) {
            int32_t before[140];
            instance_solve(&instance, (enum assignor_kind)kind);
            memcpy(before, instance.new_owner, sizeof before);
            shuffle(&instance, &state);
            instance_solve(&instance, (enum assignor_kind)kind);
            cr_assert_eq(memcmp(before, instance.new_owner, sizeof before), 0);
        }
        instance_close(&instance);
    }
}

/* The range assignor gives partition i to the i-th member, which makes the order visible. */
static void check_order(const char *const *ids, int32_t n)
{
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    struct assignor_member *members = arena_alloc(&arena, (size_t)n * sizeof *members);
    for (int32_t i = 0; i < n; i++) {
        members[i] = (struct assignor_member){.member_id = span_from_cstr(ids[i])};
    }
    struct assignor_topic topic = {.partition_count = n};
    struct assignor_subscription subscription = {(int32_t[]){0}, 1};
    struct assignor_input input = {members, n, &topic, 1, &subscription, 1, 0, 0, false};
    struct assignor_result result = assignor_assign(ASSIGNOR_RANGE, &input, &arena);
    for (int32_t i = 0; i < n; i++) {
        int32_t smaller = 0;
        for (int32_t j = 0; j < n; j++) {
            smaller += strcmp(ids[j], ids[i]) < 0;
        }
        cr_assert_eq(result.assignments[i].ranges[0].first, smaller);
    }
    arena_close(&arena);
}

Test(edges, ids_that_are_hard_to_distinguish)
{
    check_order((const char *const[]){"b", "", "a", "ab", "aa", "aab"}, 6);
    /* Keys whose leading bytes have few values, with many equal keys and differences far behind. */
    enum { N = 3000 };
    static char text[N][40];
    const char *ids[N];
    uint64_t state = 31;
    for (int shape = 0; shape < 5; shape++) {
        for (int32_t i = 0; i < N; i++) {
            char *id = text[i];
            size_t size = sizeof text[i];
            int n = i * 7 % N; /* each once */
            int x = instance_below(&state, 2);
            switch (shape) {
                case 0:
                    snprintf(id, size, "consumer-%d", n);
                    break;
                case 1:
                    snprintf(id, size, "%c%c%c%cconsumer-group-%05d", 'a' + x, 'a' + x, 'a' + x,
                             'a' + x, n);
                    break;
                case 2:
                    snprintf(id, size, "\x01%c%c\xff%05d", 'a' + x, 'z' - x, n);
                    break;
                case 3: /* bytes that seem to tell the ids apart, and are equal */
                    snprintf(id, size, "%c%c%c", '0' + n % 60, '0' + n % 60, '0' + n / 60);
                    break;
                default:
                    snprintf(id, size, "%05d", N - 1 - i);
                    break;
            }
            ids[i] = id;
        }
        check_order(ids, N);
    }
}

/* Most ids differ in their first four bytes. Of the others there are fewer than the assignor
 * remembers, as many, or one more; in a last case there are many. */
Test(edges, ids_of_which_some_begin_alike)
{
    enum { N = 500, LETTERS = 26, ALL = LETTERS * LETTERS * LETTERS * LETTERS, MOST = 18 };
    static char text[N][16];
    const char *ids[N];
    for (int32_t alike = 0; alike <= MOST; alike++) {
        for (int32_t i = 0; i < N; i++) {
            int32_t number = i * 77773 % ALL; /* each once */
            for (int at = 0; at < 4; at++, number /= LETTERS) {
                text[i][at] = (char)('a' + number % LETTERS);
            }
            snprintf(text[i] + 4, sizeof text[i] - 4, "%03d", N - i);
        }
        for (int32_t i = 1; i <= alike; i++) {
            memcpy(text[N - i], text[alike == MOST ? 0 : i - 1], 4);
        }
        for (int32_t i = 0; i < N; i++) {
            ids[i] = text[(i * 7 + 3) % N];
        }
        check_order(ids, N);
    }
}

Test(edges, the_search_ends_with_its_steps)
{
    uint64_t state = 41;
    int exhausted = 0;
    for (int i = 0; i < 100; i++) {
        struct instance instance;
        instance_init(&instance, 12, 6, (int32_t[]){9, 14, 3, 20, 8, 5});
        subscribe_at_random(&instance, &state);
        own_at_random(&instance, &state);
        instance_solve(&instance, ASSIGNOR_UNIFORM);
        cr_assert_not(instance.result.is_exhausted);
        int64_t needed = instance.result.steps;
        int64_t squares = instance_squares(&instance);
        instance.steps = needed;
        instance_solve(&instance, ASSIGNOR_UNIFORM);
        cr_assert_not(instance.result.is_exhausted);
        cr_assert_eq(instance.result.steps, needed);
        cr_assert_eq(instance_squares(&instance), squares);
        for (int64_t steps = 0; steps < needed; steps++) {
            instance.steps = steps;
            /* the result is complete and valid nevertheless */
            instance_solve(&instance, ASSIGNOR_UNIFORM);
            cr_assert(instance.result.is_exhausted);
            cr_assert_eq(instance.result.steps, steps);
            cr_assert_geq(instance_squares(&instance), squares);
            exhausted++;
        }
        instance_close(&instance);
    }
    cr_assert_gt(exhausted, 1000);
}
