/* The table of rejected clients. Each test has its own process, and so an empty table. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "server/system/log/rejections.h"

/* The client is [host] in the IPv6 network [network]. */
static void add(enum rejection_kind kind, const char *user, int network, int host)
{
    uint8_t address[PRINCIPAL_ADDRESS_BYTES] = {0xfd, (uint8_t)network, [15] = (uint8_t)host};
    rejections_add(
        &(struct rejection){.kind = kind, .address = address, .user = span_from_cstr(user)});
}

static int entries_of(const char *user, int64_t now_ms)
{
    int count = 0;
    size_t at = 0;
    const struct rejection *rejection;
    while ((rejection = rejections_next(&at, now_ms)) != NULL) {
        count += span_equal(rejection->user, span_from_cstr(user));
    }
    return count;
}

Test(rejections, are_bounded_and_expire)
{
    for (int i = 0; i < REJECTIONS_SLOTS; i++) {
        add(REJECTION_MEMBER, "ann", 1, i);
        add(REJECTION_MEMBER, "ann", 1, i);
        cr_assert_eq(entries_of("ann", 0), i + 1);
    }
    add(REJECTION_MEMBER, "ann", 1, REJECTIONS_SLOTS);
    cr_assert_eq(entries_of("ann", REJECTIONS_KEPT_MS), REJECTIONS_SLOTS);
    cr_assert_eq(entries_of("ann", REJECTIONS_KEPT_MS + 1), 0);
}

Test(rejections, a_flood_displaces_only_its_own)
{
    add(REJECTION_LOGIN, "ann", 0, 1);
    add(REJECTION_MEMBER, "ann", 0, 1);
    for (int i = 0; i < 500; i++) {
        int variant = i / 2; /* each is more frequent than those of ann */
        char name[16];
        snprintf(name, sizeof name, "guess%d", variant);
        add(REJECTION_LOGIN, name, 1, variant);
        add(REJECTION_MEMBER, "bob", variant, 1);
    }
    cr_assert_eq(entries_of("ann", 0), 2);
}

/* Each host of the fleet fails once, a millisecond after the one before. */
static void add_fleet(const char *user, int hosts, int64_t first_ms)
{
    for (int i = 0; i < hosts; i++) {
        uint8_t address[PRINCIPAL_ADDRESS_BYTES] = {0xfd, (uint8_t)(i / 256), (uint8_t)i};
        rejections_add(&(struct rejection){.kind = REJECTION_LOGIN,
                                           .address = address,
                                           .user = span_from_cstr(user),
                                           .last_ms = first_ms + i});
    }
}

Test(rejections, a_fleet_displaces_only_its_own_and_is_seen_to_last)
{
    enum { HOSTS = 5000 };
    add_fleet("ann", 1, 0);
    add_fleet("crawler", HOSTS, 1);
    cr_assert_eq(entries_of("ann", HOSTS), 1);

    size_t at = 0;
    const struct rejection *rejection;
    while ((rejection = rejections_next(&at, HOSTS)) != NULL) {
        cr_assert_lt(rejection->first_ms, REJECTIONS_SLOTS);
    }

    add_fleet("mailer", REJECTIONS_FLEET_SLOTS + 1, HOSTS);
    cr_assert_eq(entries_of("mailer", HOSTS), REJECTIONS_FLEET_SLOTS);
}

Test(rejections, a_long_group_is_not_taken_for_another)
{
    static const uint8_t zeros[REJECTIONS_TEXT_BYTES + 1];
    size_t at = 0;
    rejections_add(
        &(struct rejection){.address = zeros, .group = span_of(zeros, sizeof zeros - 1)});
    cr_assert_eq(rejections_next(&at, 0)->group.len, REJECTIONS_TEXT_BYTES);
    rejections_add(&(struct rejection){.address = zeros, .group = span_of(zeros, sizeof zeros)});
    cr_assert_eq(rejections_next(&at, 0)->group.len, 0);
}
