/* A move's starts are opaque bytes in the group's route, so tests/compatibility/releases cannot
 * notice a change of their layout. A move that spans an upgrade would commit wrong offsets. */
#include <criterion/criterion.h>

#include "server/gateway/offsets/move_starts.h"

Test(move_starts, an_entry_of_the_first_release_is_read)
{
    struct reader entries =
        reader_of(SPAN_LITERAL("\0\0\0\0\0\0\0\x41"
                               "\0\0\0\x02"
                               "\0\0\0\0\0\0\x01\xf6"));
    struct offset_batch_item start = move_starts_read(&entries);
    cr_assert_eq(start.topic, 65);
    cr_assert_eq(start.value.partition, 2);
    cr_assert_eq(start.value.offset, 502);
    cr_assert_eq(reader_left(&entries), 0);
}
