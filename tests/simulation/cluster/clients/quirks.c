#include "tests/simulation/cluster/clients/quirks.h"

enum { SHORT_INSTALL_MS = 200, LONG_INSTALL_HEARTBEATS = 12 };

struct quirks quirks_draw(const struct sim *sim, int number, bool sends_all)
{
    struct quirks quirks = {0};
    if (!sim->options.has_quirks) {
        return quirks;
    }
    quirks.rng.state =
        (sim->seed * SUBSCRIBERS_MAX + (uint64_t)number) * UINT64_C(0x2545f4914f6cdd1d);
    quirks.installs_slowly = rng_per_mille(&quirks.rng, 500);
    quirks.repeats_lost_heartbeat = rng_per_mille(&quirks.rng, 300);
    quirks.names_synced_generation = rng_per_mille(&quirks.rng, 500);
    quirks.keeps_positions = rng_per_mille(&quirks.rng, 500);

    /* A client that sent a stale list in every heartbeat would be unsafe with any coordinator. */
    if (sends_all) {
        quirks.installs_slowly = false;
    }
    return quirks;
}

int64_t quirks_install_ms(struct quirks *quirks, const struct sim *sim)
{
    bool is_long = rng_per_mille(&quirks->rng, 400);
    if (is_long && sim->stage == STAGE_CHAOS) {
        return rng_below(&quirks->rng,
                         LONG_INSTALL_HEARTBEATS * (int64_t)sim->options.heartbeat_ms);
    }
    return rng_below(&quirks->rng, SHORT_INSTALL_MS);
}
