#include <criterion/criterion.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/system/datadir.h"

static char parent[64];
static char path[96];
static char message[512];
static struct datadir datadir;

static void set_up(void)
{
    snprintf(parent, sizeof parent, "/tmp/roster-datadir-XXXXXX");
    cr_assert_not_null(mkdtemp(parent));
    snprintf(path, sizeof path, "%s/data", parent);
    message[0] = '\0';
}

static void tear_down(void)
{
    char command[128];
    datadir_close(&datadir);
    snprintf(command, sizeof command, "rm -rf %s", parent);
    cr_assert_eq(system(command), 0);
}

TestSuite(datadir, .init = set_up, .fini = tear_down);

static bool open_as(const char *cluster_id, uint64_t node_id)
{
    enum start_result result =
        datadir_open(&datadir, path, cluster_id, node_id, "REMEDY", message, sizeof message);
    return result == START_OK;
}

#define assert_rejected(opened, text)                                                          \
    do {                                                                                       \
        cr_assert_not(opened);                                                                 \
        cr_assert_not_null(strstr(message, (text)), "\"%s\" says no \"%s\"", message, (text)); \
        cr_assert_not_null(strstr(message, path), "%s", message);                              \
    } while (0)

static void write_file(const char *name, const char *text)
{
    char file[160];
    snprintf(file, sizeof file, "%s/%s", path, name);
    FILE *out = fopen(file, "w");
    cr_assert_not_null(out);
    fputs(text, out);
    fclose(out);
}

Test(datadir, made_and_opened_again)
{
    cr_assert(open_as("c", 1), "%s", message);
    cr_assert_not_null(strstr(datadir.raft, "/data/raft"));
    datadir_close(&datadir);
    cr_assert(open_as("c", 1), "%s", message);
}

Test(datadir, of_one_process)
{
    struct datadir first;
    cr_assert_eq(datadir_open(&first, path, "c", 1, "REMEDY", message, sizeof message), START_OK);
    assert_rejected(open_as("c", 1), "another rosterd uses this directory; stop that process");
    datadir_close(&first);
    cr_assert(open_as("c", 1));
}

Test(datadir, of_one_node)
{
    cr_assert(open_as("c", 1));
    datadir_close(&datadir);
    assert_rejected(open_as("c", 2), "belongs to another node or cluster");
    cr_assert_null(strchr(message, '\n'));
    assert_rejected(open_as("d", 1), "node.id=1");
    assert_rejected(open_as("d", 1), "attach this node's own volume; keep this directory");
}

Test(datadir, newer_format)
{
    cr_assert(open_as("c", 1));
    datadir_close(&datadir);
    write_file("format", "roster-data 99\nwhatever\n");
    assert_rejected(open_as("c", 1), "written by a newer rosterd (format 99, this one reads 3)");
}

Test(datadir, strange_format)
{
    cr_assert_eq(mkdir(path, 0700), 0);
    write_file("format", "something else");
    assert_rejected(open_as("c", 1), "its file 'format' is invalid");
}

Test(datadir, of_somebody_else)
{
    cr_assert_eq(mkdir(path, 0700), 0);
    write_file("precious", "bytes");
    assert_rejected(open_as("c", 1), "this directory is not empty and has no file 'format'");
}

/* The process died between the two steps of writing the format. */
Test(datadir, format_half_made)
{
    cr_assert_eq(mkdir(path, 0700), 0);
    write_file("format.new", "roster-da");
    cr_assert(open_as("c", 1), "%s", message);
}

Test(datadir, without_parent)
{
    snprintf(path, sizeof path, "%s/missing/data", parent);
    assert_rejected(open_as("c", 1),
                    "cannot create this directory: No such file or directory; its parent must");
}

Test(datadir, file_in_the_way)
{
    FILE *out = fopen(path, "w");
    fclose(out);
    assert_rejected(open_as("c", 1), "part of the path is not a directory");
}

Test(datadir, short_write_reports_its_cause)
{
    struct rlimit usual;
    cr_assert_eq(getrlimit(RLIMIT_FSIZE, &usual), 0);
    struct rlimit tiny = {.rlim_cur = 4, .rlim_max = usual.rlim_max};
    signal(SIGXFSZ, SIG_IGN);

    cr_assert_eq(setrlimit(RLIMIT_FSIZE, &tiny), 0);
    bool is_open = open_as("c", 1);
    cr_assert_eq(setrlimit(RLIMIT_FSIZE, &usual), 0);

    assert_rejected(is_open, "cannot write the file 'format.new': File too large");
}
