#include "server/gateway/endpoint/carrier.h"

#include <stdlib.h>

#include "rpc/ensure.h"

static void read_letter(void *ctx, struct letter *letter)
{
    struct carrier *carrier = ctx;
    if (letter->kind == LETTER_DIRECTORY) {
        directory_release(carrier->directory);
        carrier->directory = letter->about;
    } else if (letter->kind == LETTER_QUIT) {
        while (!LIST_EMPTY(&carrier->pairs)) {
            pair_end(LIST_FIRST(&carrier->pairs), PAIR_END_ORDERLY, "the node stops");
        }
        threads_close(&carrier->sides.handshakes);
        uv_unref((uv_handle_t *)&carrier->mailbox.bell.poll);
    } else {
        pair_read(letter);
    }
}

static void *live(void *ctx)
{
    struct carrier *carrier = ctx;
    threads_step_back();
    uv_run(&carrier->sides.loop, UV_RUN_DEFAULT);
    return NULL;
}

struct carrier *carrier_new(struct carriers *all)
{
    struct carrier *carrier = calloc(1, sizeof *carrier);
    ensure(carrier != NULL && uv_loop_init(&carrier->sides.loop) == 0);
    carrier->all = all;
    mailbox_init(&carrier->mailbox, &carrier->sides.loop, read_letter, carrier);
    threads_init(&carrier->sides.handshakes, &carrier->sides.loop, 1);
    carrier->thread = threads_spawn(live, carrier, "records");
    return carrier;
}

void carrier_stop(struct carrier *carrier)
{
    mailbox_post(&carrier->mailbox, (struct letter){.kind = LETTER_QUIT});
    ensure(pthread_join(carrier->thread, NULL) == 0);
}

void carrier_free(struct carrier *carrier)
{
    mailbox_close(&carrier->mailbox);
    uv_run(&carrier->sides.loop, UV_RUN_DEFAULT);
    ensure(uv_loop_close(&carrier->sides.loop) == 0);
    pipes_close(&carrier->sides.pipes);
    directory_release(carrier->directory);
    free(carrier);
}

void carrier_charge(struct pair *pair, size_t held)
{
    struct carrier *carrier = pair->carrier;
    struct carriers *all = carrier->all;
    size_t most = (size_t)pair->terms.memory_bytes_max;
    bool has_grown = held > pair->held;
    if (held != pair->held) {
        carrier->held += held - pair->held;
        all->held += held - pair->held;
        pair->held = held;
    }
    carrier->sides.is_short_of_memory = all->held > most / 2;
    while (has_grown && all->held > most && carrier->held > most / all->count) {
        struct pair *largest = LIST_FIRST(&carrier->pairs);
        struct pair *each;
        LIST_FOREACH(each, &carrier->pairs, link)
        {
            largest = each->held > largest->held ? each : largest;
        }
        pair_end(largest, PAIR_END_MEMORY, "queued.max.bytes is used up, and it holds %zu bytes",
                 largest->held);
    }
}
