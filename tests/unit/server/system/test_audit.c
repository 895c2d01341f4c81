/* The parts of the audit log that need no file: deduplication and formatting. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "server/system/log/audit_dedup.h"
#include "server/system/log/ocsf.h"

static struct audit_dedup dedup;
static uint64_t repeats, omitted, omitted_of_nobody;

static void on_event(const struct audit_event *event, uint64_t count)
{
    if (!span_equal(event->action, SPAN_LITERAL("events_omitted"))) {
        repeats += count;
    } else {
        *(event->who == NULL ? &omitted_of_nobody : &omitted) += count;
    }
}

static void end_until(int64_t now_ms)
{
    while (audit_dedup_expire_one(&dedup, now_ms, on_event)) {
    }
}

/* A wrong password for a name, from an address. */
static bool passes(int address, int name, int64_t now_ms)
{
    struct principal who = {.name = SPAN_LITERAL(PRINCIPAL_ANONYMOUS)};
    memcpy(who.address, &address, sizeof address);
    struct audit_event event = {
        .outcome = AUDIT_FAILED, .who = &who, .claimed = span_of(&name, sizeof name)};
    return audit_dedup_pass(&dedup, &event, now_ms);
}

Test(audit, repeats_are_reported_after_a_minute)
{
    cr_assert(passes(1, 1, 0));
    cr_assert(!passes(1, 1, 10) && !passes(1, 1, 20));
    end_until(AUDIT_DEDUP_WINDOW_MS - 1);
    cr_assert_eq(repeats, 0);
    end_until(AUDIT_DEDUP_WINDOW_MS);
    cr_assert_eq(repeats, 2);
    cr_assert(passes(1, 1, AUDIT_DEDUP_WINDOW_MS));
    end_until(INT64_MAX);
}

Test(audit, a_flood_uses_up_only_the_part_of_its_source)
{
    for (int name = 0; name < AUDIT_DEDUP_EVENTS_PER_SOURCE + 7; name++) {
        cr_assert_eq(passes(1, name, 0), name < AUDIT_DEDUP_EVENTS_PER_SOURCE);
    }
    cr_assert(passes(2, 1, 0) && passes(2, 2, 0));
    end_until(INT64_MAX);
    cr_assert_eq(omitted, 7);
}

Test(audit, unauthenticated_peers_of_an_ipv6_network_are_one_source)
{
    struct principal who = {.name = SPAN_LITERAL(PRINCIPAL_ANONYMOUS), .address = {0xfd}};
    struct audit_event event = {.outcome = AUDIT_FAILED, .who = &who};
    for (int host = 0; host <= AUDIT_DEDUP_EVENTS_PER_SOURCE; host++) {
        who.address[8] = (uint8_t)host;
        cr_assert_eq(audit_dedup_pass(&dedup, &event, 0), host < AUDIT_DEDUP_EVENTS_PER_SOURCE);
    }
    who.address[7] = 1;
    cr_assert(audit_dedup_pass(&dedup, &event, 0));
    end_until(INT64_MAX);
}

Test(audit, many_sources_keep_their_first_event_and_the_rest_is_counted)
{
    for (int address = 0; address < AUDIT_SOURCES + 3; address++) {
        cr_assert_eq(passes(address, 1, 0), address < AUDIT_SOURCES);
        if (address == AUDIT_DEDUP_EVENTS - 2) {
            cr_assert(passes(0, 2, 0));
            cr_assert(!passes(0, 3, 0));
        }
    }
    end_until(INT64_MAX);
    cr_assert_eq(omitted, 1);
    cr_assert_eq(omitted_of_nobody, 3);
}

Test(audit, a_line_is_ascii_whatever_bytes_a_name_has)
{
    struct buf line = BUF_EMPTY;
    struct audit_event event = {
        .claimed = SPAN_LITERAL("\"\\\n\0\xc3\xbc\xc0\x80\xed\xa0\x80\xf0\x9f\x98\x80\xe2\x82")};
    ocsf_write(&line, &event, &(struct ocsf_stamp){.cluster_id = "c"});
    buf_put_u8(&line, 0);
    cr_assert_not_null(strstr((const char *)line.data,
                              "{\"name\":\"\\\"\\\\\\u000a\\u0000\\u00fc\\ufffd\\ufffd\\ufffd"
                              "\\ufffd\\ufffd\\ud83d\\ude00\\ufffd\\ufffd\"}"),
                       "%s", line.data);
    buf_close(&line);
}
