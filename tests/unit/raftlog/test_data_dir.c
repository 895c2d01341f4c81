/* The data directory: whose it is, and whether its node may vote. */
#include <criterion/criterion.h>
#include <errno.h>
#include <string.h>

#include "directory.h"
#include "raftlog/disk/data_dir.h"
#include "syncs.h"
#include "tests/unit/rpc/leaks.h"

TestSuite(data_dir, .fini = leaks_abort);

static char message[512];

Test(data_dir, remembers_whose_it_is)
{
    struct data_dir data;
    directory_new();
    cr_assert(data_dir_open(&data, directory, "c", 1, "REMEDY", message, sizeof message));
    cr_assert(data_dir_open(&data, directory, "c", 1, "REMEDY", message, sizeof message));
    cr_assert_not(data_dir_open(&data, directory, "c", 2, "REMEDY", message, sizeof message));
    cr_assert_not(data_dir_open(&data, directory, "d", 1, "REMEDY", message, sizeof message));
    cr_assert_not_null(strstr(message, "belongs to another node"));
    cr_assert_not_null(strstr(message, "identity is damaged: REMEDY"));
    directory_remove();
}

Test(data_dir, newer_format_is_rejected)
{
    struct data_dir data;
    directory_new();
    const char *line = "roster raftlog format=3 node=1 cluster=c and more\n";
    directory_write("identity", line, strlen(line));
    cr_assert_not(data_dir_open(&data, directory, "c", 1, "REMEDY", message, sizeof message));
    cr_assert_not_null(strstr(message, "newer release"));
    directory_remove();
}

Test(data_dir, marker_survives_and_nonsense_is_rejected)
{
    struct data_dir data;
    directory_new();
    cr_assert(data_dir_open(&data, directory, "c", 1, "REMEDY", message, sizeof message));
    cr_assert_eq(data.marker, DATA_DIR_MARKER_NONE);
    for (int i = DATA_DIR_MARKER_FRESH; i <= DATA_DIR_MARKER_REJOIN; i++) {
        cr_assert_eq(data_dir_set_marker(&data, (enum data_dir_marker)i), 0);
        cr_assert(data_dir_open(&data, directory, "c", 1, "REMEDY", message, sizeof message));
        cr_assert_eq((int)data.marker, i);
    }
    cr_assert_eq(data_dir_clear_marker(&data), 0);
    cr_assert(data_dir_open(&data, directory, "c", 1, "REMEDY", message, sizeof message));
    cr_assert_eq(data.marker, DATA_DIR_MARKER_NONE);
    directory_write("voter", "yes\n", 4);
    cr_assert_not(data_dir_open(&data, directory, "c", 1, "REMEDY", message, sizeof message));
    cr_assert_not_null(strstr(message, "REMEDY"));
    directory_remove();
}

/* A node that rejoins has no marker. If the old one came back with a loss of power, the node would
 * count as a voter. */
Test(data_dir, marker_is_set_and_removed_durably)
{
    struct data_dir data;
    directory_new();
    cr_assert(data_dir_open(&data, directory, "c", 1, "REMEDY", message, sizeof message));
    syncs_fail(directory);
    cr_assert_eq(data_dir_set_marker(&data, DATA_DIR_MARKER_VOTER), -EIO);
    cr_assert_eq(data_dir_clear_marker(&data), -EIO);
    syncs_fail(NULL);
    directory_remove();
}

Test(data_dir, parent_must_exist)
{
    struct data_dir data;
    cr_assert_not(
        data_dir_open(&data, "/nonexistent/dir", "c", 1, "REMEDY", message, sizeof message));
    cr_assert_str_eq(message,
                     "cannot create /nonexistent/dir: No such file or directory; create the "
                     "parent directory");
}
