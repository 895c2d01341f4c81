/* logdump DIR [--state]: prints the data directory of a stopped node as JSON lines (README.md).
 * logdump --backup: prints the backup on standard input. */
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "jepsen/logdump/json.h"
#include "jepsen/logdump/replay.h"
#include "jepsen/logdump/state_rows.h"
#include "raftlog/disk/log_reader.h"
#include "raftlog/disk/log_snapshot.h"
#include "server/system/backup_file.h"

enum { MESSAGE_LEN = 2048, LINE_LEN = 512, FLUSH_BYTES = 1 << 20 };

struct dump {
    const char *dir;
    bool with_facts;
    char node[LINE_LEN];
    char cluster[LINE_LEN];
    char voter[LINE_LEN];
    struct log_reader log;
    struct state *state;
    struct replay replay;
    struct buf out;
    uint64_t lines;
    char message[MESSAGE_LEN];
};

static void flush(struct dump *dump, size_t least)
{
    if (dump->out.len >= least && dump->out.len > 0) {
        fwrite(dump->out.data, 1, dump->out.len, stdout);
        dump->out.len = 0;
    }
}

/* ---- The node's identity ---- */

/* The rest of the line that begins with [key], in a small text file of the data directory. */
static bool read_line(struct dump *dump, const char *name, const char *key, char value[LINE_LEN])
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", dump->dir, name);
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return false;
    }
    bool is_found = false;
    while (!is_found && fgets(value, LINE_LEN, file) != NULL) {
        value[strcspn(value, "\n")] = '\0';
        is_found = strncmp(value, key, strlen(key)) == 0;
    }
    fclose(file);
    if (is_found) {
        memmove(value, value + strlen(key), strlen(value + strlen(key)) + 1);
    }
    return is_found;
}

static bool read_identity(struct dump *dump)
{
    if (!read_line(dump, "format", "cluster.id=", dump->cluster) ||
        !read_line(dump, "format", "node.id=", dump->node)) {
        snprintf(dump->message, MESSAGE_LEN,
                 "%s is no node's data directory: it has no file \"format\" that names a cluster "
                 "and a node",
                 dump->dir);
        return false;
    }
    if (!read_line(dump, "raft/voter", "", dump->voter)) {
        snprintf(dump->voter, LINE_LEN, "none");
    }
    return true;
}

static void print_node(struct dump *dump)
{
    const struct log_reader *log = &dump->log;
    json_print(&dump->out, "{\"kind\":\"node\",\"node\":%" PRIu64 ",\"cluster\":",
               (uint64_t)strtoull(dump->node, NULL, 10));
    json_quoted(&dump->out, span_from_cstr(dump->cluster));
    json_print(&dump->out, ",\"voter\":");
    json_quoted(&dump->out, span_from_cstr(dump->voter));
    json_print(&dump->out,
               ",\"term\":%" PRIu64 ",\"vote\":%" PRIu64 ",\"health\":\"%s\",\"file\":", log->term,
               log->vote, log->has_lost_end ? "lost-end" : "sound");
    json_quoted(&dump->out, span_from_cstr(log->has_lost_end ? log->file : NULL));
    json_print(&dump->out, ",\"first\":%" PRIu64 ",\"last\":%" PRIu64 "}\n", log->first,
               log->first + log->count - 1);
    dump->lines++;
}

/* ---- The snapshot ---- */

static bool restore(struct dump *dump)
{
    const struct log_reader *log = &dump->log;
    struct log_snapshot_header header;
    struct buf bytes = BUF_EMPTY;
    const char *why = NULL;
    if (!log_snapshot_decode(log->snapshot, &header, &bytes)) {
        why = "it is damaged or of a newer release";
    } else if (state_restore(dump->state, buf_span(&bytes)) != 0) {
        why = "its content is not a valid state";
    } else if (state_totals(dump->state)->hash != header.state_hash) {
        why = "the restored state has another hash than the one that was saved";
    }
    if (why != NULL) {
        snprintf(dump->message, MESSAGE_LEN, "%s: the snapshot at %" PRIu64 " is not readable: %s",
                 dump->dir, log->snapshot_index, why);
    } else {
        dump->replay.index = header.index;
        dump->replay.stamp_ms = header.stamp_ms;
        dump->replay.raft_index = log->snapshot_index;
        dump->replay.term = log->snapshot_term;
        json_print(&dump->out,
                   "{\"kind\":\"snapshot\",\"raft_index\":%" PRIu64 ",\"raft_term\":%" PRIu64
                   ",\"index\":%" PRIu64 ",\"stamp\":%" PRId64 ",\"hash\":\"%016" PRIx64 "\"}\n",
                   log->snapshot_index, log->snapshot_term, header.index, header.stamp_ms,
                   header.state_hash);
        dump->lines++;
        state_rows_print(&dump->out, buf_span(&bytes), dump->state, header.index, &dump->lines);
    }
    buf_close(&bytes);
    return why == NULL;
}

/* ---- The log ---- */

/* The index of the first entry that counts, going backwards from the snapshot's. */
static uint64_t first_covered_index(const struct dump *dump)
{
    uint64_t index = dump->replay.index + 1;
    for (size_t i = 0; i < dump->log.count; i++) {
        struct log_reader_entry entry = log_reader_entry(&dump->log, i);
        bool is_covered = dump->log.has_snapshot && entry.index <= dump->log.snapshot_index;
        if (is_covered && entry.kind == LOG_READER_COMMAND) {
            index--;
        }
    }
    return index;
}

static bool print_entries(struct dump *dump)
{
    uint64_t index = first_covered_index(dump);
    char why[MESSAGE_LEN / 2];
    for (size_t i = 0; i < dump->log.count; i++) {
        struct log_reader_entry entry = log_reader_entry(&dump->log, i);
        bool is_covered = dump->log.has_snapshot && entry.index <= dump->log.snapshot_index;
        if (!replay_entry(&dump->replay, &entry, !is_covered, index, &dump->out, &dump->lines, why,
                          sizeof why)) {
            snprintf(dump->message, MESSAGE_LEN, "%s: %s", dump->dir, why);
            return false;
        }
        if (is_covered && entry.kind == LOG_READER_COMMAND) {
            index++;
        }
        flush(dump, FLUSH_BYTES);
    }
    return true;
}

static void print_facts(struct dump *dump)
{
    struct buf bytes = BUF_EMPTY;
    void *frozen = state_freeze(dump->state);
    state_encode(frozen, &bytes);
    state_release(dump->state, frozen);
    state_rows_print(&dump->out, buf_span(&bytes), dump->state, dump->replay.index, &dump->lines);
    buf_close(&bytes);
}

static void print_end(struct dump *dump)
{
    const struct state_totals *totals = state_totals(dump->state);
    json_print(&dump->out,
               "{\"kind\":\"end\",\"raft_index\":%" PRIu64 ",\"raft_term\":%" PRIu64
               ",\"index\":%" PRIu64 ",\"hash\":\"%016" PRIx64 "\",\"groups\":%" PRIu64
               ",\"members\":%" PRIu64 ",\"offsets\":%" PRIu64 ",\"topics\":%" PRIu64
               ",\"lines\":%" PRIu64 "}\n",
               dump->replay.raft_index, dump->replay.term, dump->replay.index, totals->hash,
               totals->groups, totals->members, totals->offsets, totals->topics, dump->lines);
}

static bool print_contents(struct dump *dump)
{
    if (dump->log.has_snapshot) {
        if (!restore(dump)) {
            return false;
        }
    }
    if (!print_entries(dump)) {
        return false;
    }
    if (dump->with_facts) {
        print_facts(dump);
    }
    print_end(dump);
    return true;
}

static bool print_log(struct dump *dump)
{
    dump->state = state_new();
    replay_init(&dump->replay, dump->state);
    print_node(dump);
    bool is_good = print_contents(dump);
    flush(dump, 0);
    replay_close(&dump->replay);
    state_free(dump->state);
    return is_good;
}

static bool print_directory(struct dump *dump)
{
    if (!read_identity(dump)) {
        return false;
    }
    const char *temporary = getenv("TMPDIR");
    char dir[PATH_MAX];
    char scratch[PATH_MAX];
    snprintf(dir, sizeof dir, "%s/raft", dump->dir);
    snprintf(scratch, sizeof scratch, "%s/logdump", temporary == NULL ? "/tmp" : temporary);
    if (!log_reader_open_copy(&dump->log, dir, scratch, dump->message, MESSAGE_LEN)) {
        return false;
    }
    bool is_good = print_log(dump);
    log_reader_close(&dump->log);
    return is_good;
}

/* ---- A backup ---- */

static bool print_backup(struct dump *dump)
{
    struct buf bytes = BUF_EMPTY;
    struct backup_file file;
    while (feof(stdin) == 0 && ferror(stdin) == 0) {
        uint8_t *to = buf_reserve(&bytes, BUFSIZ);
        bytes.len += fread(to, 1, BUFSIZ, stdin);
    }
    dump->state = state_new();
    const char *why = backup_file_read(buf_span(&bytes), &file);
    if (why == NULL && state_restore(dump->state, file.state) != 0) {
        why = "does not hold a state";
    }
    if (why != NULL) {
        snprintf(dump->message, MESSAGE_LEN, "the input %s", why);
    } else {
        dump->replay.index = state_totals(dump->state)->index;
        print_facts(dump);
        print_end(dump);
        flush(dump, 0);
    }
    state_free(dump->state);
    json_decref(file.about);
    buf_close(&bytes);
    return why == NULL;
}

int main(int argc, char **argv)
{
    static struct dump dump;
    dump.with_facts = argc == 3 && strcmp(argv[2], "--state") == 0;
    bool is_backup = argc == 2 && strcmp(argv[1], "--backup") == 0;
    bool is_directory = (argc == 2 || dump.with_facts) && argv[1][0] != '-';
    if (!is_backup && !is_directory) {
        fprintf(stderr, "usage: logdump DIR [--state]\n       logdump --backup < FILE\n");
        return 2;
    }
    dump.dir = argv[1];
    bool is_good;
    if (is_backup) {
        is_good = print_backup(&dump);
    } else {
        is_good = print_directory(&dump);
    }
    buf_close(&dump.out);
    if (!is_good) {
        fprintf(stderr, "logdump: %s\n", dump.message);
        return 1;
    }
    if (fflush(stdout) != 0 || ferror(stdout)) {
        fprintf(stderr, "logdump: cannot write to standard output\n");
        return 1;
    }
    return 0;
}
