#include "server/ctl/commands/offsets_csv.h"

#include <ctype.h>

#include "server/core/limits.h"
#include "server/ctl/cli/csv_file.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/commands/seek_plan.h"

enum column { GROUP, TOPIC, PARTITION, OFFSET, COLUMNS };

#define ABSENT SIZE_MAX

struct reader {
    const char *name;
    const char *group;
    json_t *plan;
    /* The latest header sets these, or else the first row. A row of another shape is an error: an
     * offset such as 1,700 would otherwise turn its topic into a group, and be left out. */
    size_t position[COLUMNS];
    size_t width;      /* 0: not known yet */
    size_t other_rows; /* of other groups */
    size_t first_other_line;
};

/* Whether [field] is [word], apart from letter case, spaces, hyphens and underscores. */
static bool is_spelling_of(const char *field, const char *word)
{
    for (; *field != '\0'; field++) {
        if (strchr(" -_", *field) != NULL) {
            continue;
        }
        if (tolower((unsigned char)*field) != *word) {
            return false;
        }
        word++;
    }
    return *word == '\0';
}

/* Returns COLUMNS if [field] names none. */
static enum column column_named(const char *field)
{
    static const struct {
        const char *word;
        enum column column;
    } names[] = {
        {"group", GROUP},           {"groupid", GROUP},          {"consumergroup", GROUP},
        {"topic", TOPIC},           {"topicname", TOPIC},        {"partition", PARTITION},
        {"partitionid", PARTITION}, {"shard", PARTITION},        {"offset", OFFSET},
        {"currentoffset", OFFSET},  {"committedoffset", OFFSET}, {"committed", OFFSET},
    };
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (is_spelling_of(field, names[i].word)) {
            return names[i].column;
        }
    }
    return COLUMNS;
}

/* A topic or a group may have the name of a column, but its row has numbers too. */
static bool is_header(const struct csv_row *row)
{
    bool names_column = false;
    for (size_t i = 0; i < row->count; i++) {
        if (isdigit((unsigned char)row->fields[i][0])) {
            return false;
        }
        names_column = names_column || column_named(row->fields[i]) != COLUMNS;
    }
    return names_column;
}

/* An unknown column is an error, since it may hold the group, or a part of the position. */
static bool take_header(struct reader *reader, const struct csv_row *row)
{
    size_t *position = reader->position;
    for (enum column column = 0; column < COLUMNS; column++) {
        position[column] = ABSENT;
    }
    for (size_t i = 0; i < row->count; i++) {
        enum column column = column_named(row->fields[i]);
        if (column == COLUMNS || position[column] != ABSENT) {
            ctl_error(
                "%s:%zu: the header's column '%s' is unknown or repeated; keep only topic, "
                "partition, offset and, if there are several groups, group",
                reader->name, row->line, row->fields[i]);
            return false;
        }
        position[column] = i;
    }
    if (position[TOPIC] == ABSENT || position[PARTITION] == ABSENT || position[OFFSET] == ABSENT) {
        ctl_error("%s:%zu: the header must name the columns topic, partition and offset",
                  reader->name, row->line);
        return false;
    }
    reader->width = row->count;
    return true;
}

static bool check_width(struct reader *reader, const struct csv_row *row)
{
    bool has_group = row->count == COLUMNS;
    if (reader->width == 0 && (has_group || row->count == COLUMNS - 1)) {
        reader->width = row->count;
        reader->position[GROUP] = has_group ? 0 : ABSENT;
        reader->position[TOPIC] = row->count - 3;
        reader->position[PARTITION] = row->count - 2;
        reader->position[OFFSET] = row->count - 1;
    }

    if (reader->width == 0) {
        ctl_error(
            "%s:%zu: expected TOPIC,PARTITION,OFFSET or GROUP,TOPIC,PARTITION,OFFSET, but the row "
            "has %zu value%s, beginning with '%.60s'",
            reader->name, row->line, row->count, terminal_plural(row->count), row->fields[0]);
    } else if (row->count != reader->width) {
        ctl_error("%s:%zu: expected %zu values, as in the rows above, but this row has %zu",
                  reader->name, row->line, reader->width, row->count);
    }
    return row->count == reader->width;
}

static bool take_offset(struct reader *reader, const struct csv_row *row)
{
    const size_t *position = reader->position;
    const char *group = position[GROUP] == ABSENT ? reader->group : row->fields[position[GROUP]];
    const char *topic = row->fields[position[TOPIC]];
    const char *partition_field = row->fields[position[PARTITION]];
    const char *offset_field = row->fields[position[OFFSET]];
    json_int_t partition = seek_plan_number(partition_field);
    json_int_t offset = seek_plan_number(offset_field);

    if (partition < 0 || partition > INT32_MAX) {
        ctl_error(
            "%s:%zu: the partition must be an integer from 0 to 2147483647, not '%.60s'; only JSON "
            "can name a shard",
            reader->name, row->line, partition_field);
        return false;
    }
    if (offset < 0 || offset >= OFFSET_UNBOUNDED) {
        ctl_error(
            "%s:%zu: the offset must be an integer from 0 to 9223372036854775805, in digits only, "
            "not '%.60s'",
            reader->name, row->line, offset_field);
        return false;
    }

    if (strcmp(group, reader->group) != 0) {
        if (reader->other_rows == 0) {
            reader->first_other_line = row->line;
        }
        reader->other_rows++;
        return true;
    }
    json_array_append_new(reader->plan, json_pack("{ss sI sI}", "topic", topic, "partition",
                                                  partition, "offset", offset));
    return true;
}

static bool take_row(void *ctx, const struct csv_row *row)
{
    struct reader *reader = ctx;
    if (is_header(row)) {
        return take_header(reader, row);
    }
    if (!check_width(reader, row)) {
        return false;
    }
    return take_offset(reader, row);
}

bool offsets_csv_read(const char *name, struct span text, const char *group, json_t *plan)
{
    struct reader reader = {.name = name, .group = group, .plan = plan};
    bool is_valid = csv_file_parse(name, text, take_row, &reader);
    if (is_valid && reader.other_rows > 0) {
        ctl_error("rows of other groups that are left out: %zu, the first at %s:%zu",
                  reader.other_rows, name, reader.first_other_line);
    }
    return is_valid;
}
