/* The parts of the admin port that need no node: paths, parameters and texts. */
#include <criterion/criterion.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "server/admin/admin.h"
#include "server/admin/health/backlog.h"
#include "server/admin/limits.h"
#include "server/admin/metrics/top_k.h"
#include "server/http/exchange.h"
#include "server/http/json/json_writer.h"
#include "server/http/json/page.h"
#include "server/http/percent.h"
#include "server/http/query.h"
#include "server/http/respond.h"
#include "server/system/exposition.h"

static struct span text(const char *of)
{
    return span_from_cstr(of);
}

static const struct route *find(const char *method, const char *path)
{
    struct span parts[ROUTE_PARTS];
    char allowed[64];
    return route_find(admin_routes, method, text(path), parts, allowed);
}

Test(admin_route, every_row_is_found_by_its_own_path)
{
    int count = 0;
    for (const struct route *route = admin_routes; route->method != NULL; route++, count++) {
        cr_assert_eq(find(route->method, route->path), route, "%s", route->path);
        cr_assert(strcmp(route->method, "GET") != 0 || find("HEAD", route->path) == route);
        cr_assert_null(find("TRACE", route->path));
        cr_assert(route->kind != ROUTE_WRITE || route->begin != NULL);
    }
    cr_assert_gt(count, 8);
}

Test(admin_route, reports_which_methods_a_path_has)
{
    struct span parts[ROUTE_PARTS];
    char allowed[64];
    cr_assert_null(route_find(admin_routes, "PUT", text("/v1/cluster"), parts, allowed));
    cr_assert_str_eq(allowed, "GET");
    cr_assert_null(route_find(admin_routes, "PUT", text("/v1/topics/a"), parts, allowed));
    cr_assert_str_eq(allowed, "GET, DELETE");
    cr_assert_not_null(
        route_find(admin_routes, "GET", text("/v1/topics/a/shards/7/holders"), parts, allowed));
    cr_assert(span_equal(parts[1], text("7")));
    cr_assert_null(route_find(admin_routes, "GET", text("/v1/clusters"), parts, allowed));
    cr_assert_str_eq(allowed, "");
    cr_assert_not_null(
        route_find(admin_routes, "GET", text("/v1/groups/a%2Fb/offsets"), parts, allowed));
    cr_assert(span_equal(parts[0], text("a%2Fb")));
    static const char *const none[] = {
        "", "v1", "/v1/topics/", "/v1/topics//shards", "/v1/groups/a/b", "/livez/", "//livez"};
    for (size_t i = 0; i < sizeof none / sizeof none[0]; i++) {
        cr_assert_null(find("GET", none[i]), "%s", none[i]);
    }
}

Test(admin_route, percent_encoding_round_trips)
{
    struct arena arena;
    struct span out;
    arena_init(&arena, SIZE_MAX);
    uint8_t all[256];
    for (int i = 0; i < 256; i++) {
        all[i] = (uint8_t)i;
    }
    const char *encoded = percent_encode(&arena, "/v1/", span_of(all, sizeof all));
    cr_assert_eq(strncmp(encoded, "/v1/%00%01", 10), 0);
    cr_assert(percent_decode(&arena, text(encoded + 4), false, &out));
    cr_assert(span_equal(out, span_of(all, sizeof all)));
    cr_assert_str_eq(percent_encode(&arena, "", text("a-Z_0.~ /+")), "a-Z_0.~%20%2F%2B");
    cr_assert_str_eq(percent_encode(&arena, "", text(".")), "%2E");
    cr_assert_str_eq(percent_encode(&arena, "", text("..")), "%2E%2E");
    cr_assert_str_eq(percent_encode(&arena, "", text("...")), "...");
    cr_assert(percent_decode(&arena, text("a+b%2b%2B"), true, &out) &&
              span_equal(out, text("a b++")));
    cr_assert(percent_decode(&arena, text("a+b"), false, &out) && span_equal(out, text("a+b")));
    static const char *const wrong[] = {"%", "%4", "a%4", "%g0", "%0g", "%%41", "%-1"};
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        cr_assert_not(percent_decode(&arena, text(wrong[i]), false, &out), "%s", wrong[i]);
    }
    arena_close(&arena);
}

Test(admin_query, limits_and_places)
{
    struct arena arena;
    struct query query;
    const char *wrong;
    struct span name;
    const struct route *route = find("GET", "/v1/groups");
    arena_init(&arena, SIZE_MAX);
    cr_assert(query_parse(&query, route, &arena, text(""), &wrong, &name));
    cr_assert_eq(query.limit, HTTP_PAGE_ITEMS);
    cr_assert(span_is_null(query.prefix) && span_is_null(query.state) && span_is_null(query.type));
    cr_assert(query_parse(&query, route, &arena,
                          text("limit=500&after=7.65&prefix=a%26b&state=empty&type=Classic"),
                          &wrong, &name));
    cr_assert_eq(query.limit, HTTP_PAGE_ITEMS);
    cr_assert_eq(query.after[0], 7);
    cr_assert_eq(query.after[1], 65);
    cr_assert(span_equal(query.prefix, text("a&b")));
    cr_assert(span_equal(query.state, text("empty")) && span_equal(query.type, text("Classic")));
    for (const char *wrongly = "state=\0state=Empt\0state=Empty,\0type=x\0"; *wrongly != '\0';
         wrongly += strlen(wrongly) + 1) {
        cr_assert_not(query_parse(&query, route, &arena, text(wrongly), &wrong, &name));
    }
    cr_assert_str_eq(wrong, "must be one of classic, consumer");
    cr_assert_not(query_parse(&query, route, &arena, text("limit=501"), &wrong, &name));
    cr_assert(span_equal(name, text("limit")));
    cr_assert_str_eq(wrong, "must be a number from 1 to 500");
    cr_assert_not(
        query_parse(&query, find("GET", "/v1/topics"), &arena, text("type=x"), &wrong, &name));
    arena_close(&arena);
}

static void check_written(struct buf *out, const char *expected)
{
    buf_put_u8(out, 0);
    cr_assert_str_eq((const char *)out->data, expected);
    buf_close(out);
}

/* The writer's bytes for [in] must be Jansson's for [expected]. */
static void check_span(struct span in, struct span expected)
{
    struct buf out = BUF_EMPTY;
    json_t *json = json_stringn((const char *)expected.data, expected.len);
    char *text = json_dumps(json, JSON_ENCODE_ANY);
    json_writer_text(&out, in);
    check_written(&out, text);
    free(text);
    json_decref(json);
}

static void check_text(const char *in, size_t len, const char *out)
{
    check_span(span_of(in, len), span_from_cstr(out));
}

Test(admin_shape, texts_that_are_no_text_are_repaired)
{
    check_text("", 0, "");
    check_text("abc", 3, "abc");
    check_text("\xc3\xa9\xe2\x82\xac\xf0\x9f\x98\x80", 9, "\xc3\xa9\xe2\x82\xac\xf0\x9f\x98\x80");
    check_text("\xff", 1, "\xef\xbf\xbd");
    check_text("a\x80z", 3, "a\xef\xbf\xbdz");
    check_text("\xc3", 1, "\xef\xbf\xbd");                                 /* cut off */
    check_text("\xc0\xaf", 2, "\xef\xbf\xbd\xef\xbf\xbd");                 /* overlong */
    check_text("\xed\xa0\x80", 3, "\xef\xbf\xbd\xef\xbf\xbd\xef\xbf\xbd"); /* a surrogate */
    check_text("\xf4\x90\x80\x80", 4, "\xef\xbf\xbd\xef\xbf\xbd\xef\xbf\xbd\xef\xbf\xbd");
    check_text("\xf8\x88\x80\x80\x80x", 6,
               "\xef\xbf\xbd\xef\xbf\xbd\xef\xbf\xbd\xef\xbf\xbd\xef\xbf\xbdx");
    for (uint8_t ch = 0; ch < 128; ch++) {
        check_span(span_of(&ch, 1), span_of(&ch, 1));
    }
}

Test(admin_shape, times_and_pages)
{
    struct exchange exchange = {0};
    struct buf *out = respond_begin_json(&exchange);
    json_writer_set_time(out, "a", 1796099400123);
    json_writer_set_time(out, "b", -1);
    json_writer_set_time(out, "c", INT64_MAX);
    json_writer_set_real(out, "d", 2);
    json_writer_set_array(out, "e");
    json_writer_text(out, SPAN_NULL);
    page_respond(&exchange, true, 7, 65);
    check_written(out,
                  "{\"a\":\"2026-12-01T04:30:00.123Z\",\"b\":null,\"c\":null,\"d\":2.0,"
                  "\"e\":[null],\"next\":\"7.65\"}");

    exchange = (struct exchange){0};
    json_writer_set_array(respond_begin_json(&exchange), "e");
    page_respond(&exchange, false, 7, 65);
    check_written(out, "{\"e\":[],\"next\":null}");
}

static void check_top_k(int32_t cap, int32_t count)
{
    uint64_t numbers[1001];
    struct top_k top_k = {numbers, cap, 0};
    for (int32_t i = 0; i < count; i++) { /* each number once, in no order */
        top_k_offer(&top_k, (uint64_t)(i * 7919 % count));
    }
    cr_assert_eq(top_k.count, cap < count ? cap : count);
    while (top_k.count > 0) {
        top_k_pop(&top_k);
        cr_assert_eq(numbers[top_k.count], (uint64_t)top_k.count);
    }
}

Test(admin_metrics, keeps_the_top_k_of_many)
{
    static const int32_t caps[] = {0, 1, 2, 3, 7, 64, 501, 1000, 1001};
    for (size_t i = 0; i < sizeof caps / sizeof caps[0]; i++) {
        check_top_k(caps[i], 1000);
        check_top_k(caps[i], 1);
    }
}

Test(admin_metrics, numbers_are_exact_and_a_bound_belongs_to_its_bucket)
{
    struct arena arena;
    struct buf written = BUF_EMPTY;
    struct exposition out = {&written, &arena, NULL, "x"};
    struct durations durations = {0};
    arena_init(&arena, SIZE_MAX);
    exposition_value(&out, "", 0, EXPOSITION_MICRO);
    exposition_value(&out, "", -1, EXPOSITION_MICRO);
    exposition_value(&out, "", 20000, EXPOSITION_MILLI);
    exposition_value(&out, "", INT64_MAX, EXPOSITION_MILLI);
    durations_add(&durations, 1000);
    durations_add(&durations, 1001);
    durations_add(&durations, 400000000);
    exposition_histogram(&out, "", &durations);
    buf_put_u8(&written, 0);
    const char *all = (const char *)written.data;
    cr_assert_eq(strstr(all,
                        "x 0\nx 20\nx 9223372036854775.807\n"
                        "x_bucket{le=\"0.001\"} 1\nx_bucket{le=\"0.0025\"} 2\n"),
                 all);
    cr_assert_not_null(strstr(all,
                              "x_bucket{le=\"300\"} 2\nx_bucket{le=\"+Inf\"} 3\n"
                              "x_sum 400.002001\nx_count 3\n"));
    buf_close(&written);
    arena_close(&arena);
}

Test(admin_backlog, interpolates_across_an_idle_period)
{
    struct backlog backlog = {0};
    for (int64_t s = 0, end = 100; s <= 300; s++) {
        backlog_add(&backlog, 0, (struct backlog_point){end, s * 1000}, 60000);
        end += s < 100 || s >= 200 ? 10 : 0;
    }
    cr_assert_eq(backlog_age_ms(&backlog, 600), 250000);
    cr_assert_eq(backlog_age_ms(&backlog, 1600), 50000);
    cr_assert_eq(backlog_age_ms(&backlog, 2100), 0);
    cr_assert_gt(backlog_age_ms(&backlog, 0), 300000);
}

/* After ten windows in which 1000 records arrive per second. */
static int32_t trend_of(int64_t lag, int64_t per_second)
{
    struct backlog backlog = {0};
    for (int64_t s = 0; s <= 600; s += 5) {
        backlog_add(&backlog, s * per_second, (struct backlog_point){lag + s * 1000, s * 1000},
                    60000);
    }
    return backlog.trend;
}

Test(admin_backlog, tells_catching_up_from_staying_behind)
{
    cr_assert_eq(trend_of(1000000000, 1200), -1);
    cr_assert_eq(trend_of(1000000, 1000), 10);
    cr_assert_eq(trend_of(1, 999), 0, "a growing lag of under a second");
    cr_assert_eq(trend_of(1000000, 0), 0, "asleep");
}
