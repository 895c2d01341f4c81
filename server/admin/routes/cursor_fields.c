#include "server/admin/routes/cursor_fields.h"

#include "server/http/json/json_writer.h"

static void set(struct buf *out,
                struct position position,
                const char *cursor_field,
                const char *time_field)
{
    if (position.kind != POSITION_CURSOR) {
        return;
    }
    struct offset_metadata decoded = offset_metadata_decode(position.metadata);
    if (decoded.text.len > 0) {
        json_writer_set_text(out, cursor_field, decoded.text);
    } else {
        json_writer_set_number(out, time_field, decoded.time_ms);
    }
}

void cursor_fields_set(struct buf *out, struct position position)
{
    set(out, position, "cursor", "start_timestamp_ms");
}

void cursor_fields_set_previous(struct buf *out, struct position position)
{
    set(out, position, "previous_cursor", "previous_start_timestamp_ms");
}
