/* rosterctl backup create, rosterctl backup verify */
#include "server/ctl/commands/backup.h"
#include "server/ctl/cli/interrupt.h"

#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "server/ctl/cli/input.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/cli/time_limit.h"
#include "server/ctl/client/client.h"
#include "server/ctl/commands/restore.h"
#include "server/system/atomic_file.h"
#include "server/system/clock.h"
#include "server/system/s3.h"

enum { CHUNK_BYTES = 1 << 20 };

static enum ctl_status report(const char *name, const char *problem)
{
    if (problem != NULL) {
        ctl_error("%s %s", name, problem);
        return CTL_REJECTED;
    }
    return CTL_OK;
}

static enum ctl_status check(const char *name, struct span bytes, struct backup_file *file)
{
    return report(name, backup_file_read(bytes, file));
}

static void print_json(const struct ctl *ctl, const struct backup_file *file)
{
    /* The names in a file's header belong to the storage format, and not to the API. */
    static const struct {
        const char *printed, *stored;
    } fields[] = {
        {"cluster_id", "cluster_id"},
        {"cluster_identity", "cluster_identity"},
        {"created_at", "made"},
        {"version", "version"},
        {"feature_level", "feature_level"},
        {"index", "index"},
        {"state_hash", "state_hash"},
        {"topic_count", "topics"},
        {"group_count", "groups"},
        {"offset_count", "offsets"},
    };
    json_t *json = json_object();
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        json_object_set(json, fields[i].printed, json_object_get(file->about, fields[i].stored));
    }

    char next[CLUSTER_ID_BYTES_MAX + 1];
    restore_suggest(ctl->client, file, next);
    json_object_set_new(json, "id", json_string(file->id));
    json_object_set_new(json, "restore_as", json_string(next));
    ctl_print_json(json);
    json_decref(json);
}

static void describe(const struct ctl *ctl, const struct backup_file *file, FILE *out)
{
    const json_t *about = file->about;
    if (ctl->is_json && out == stdout) {
        print_json(ctl, file);
        return;
    }
    terminal_print_to(
        out,
        "backup %s of cluster %s, identity %s, created %s\n%s topic%s, %s group%s, %s offset%s; "
        "index %s, "
        "state hash %s, feature level %s\n",
        file->id, ctl_text(about, "cluster_id"), ctl_text(about, "cluster_identity"),
        ctl_text(about, "made"), ctl_text(about, "topics"),
        terminal_plural((size_t)ctl_integer(about, "topics")), ctl_text(about, "groups"),
        terminal_plural((size_t)ctl_integer(about, "groups")), ctl_text(about, "offsets"),
        terminal_plural((size_t)ctl_integer(about, "offsets")), ctl_text(about, "index"),
        ctl_text(about, "state_hash"), ctl_text(about, "feature_level"));
}

static bool prepare_bucket(const char *url)
{
    const char *error = s3_prepare(url);
    if (error != NULL) {
        ctl_error("%s: %s", url, error);
    }
    return error == NULL;
}

static struct s3_deadlines bucket_deadlines(int64_t allowed_ms)
{
    int64_t now_ms = clock_monotonic_ms();
    return (struct s3_deadlines){.retry_ms = now_ms + time_limit_left_ms(),
                                 .end_ms = now_ms + allowed_ms};
}

static enum ctl_status download(const char *url, struct buf *bytes, struct backup_file *file)
{
    if (!prepare_bucket(url)) {
        return CTL_USAGE;
    }

    char error[S3_ERROR_BYTES];
    struct s3_deadlines deadlines = bucket_deadlines(time_limit_left_ms());
    if (!s3_get(url, bytes, BACKUP_FILE_BYTES_MAX, deadlines, error)) {
        ctl_error("cannot read %s: %s", url, error);
        return CTL_UNREACHABLE;
    }
    return check(url, buf_span(bytes), file);
}

static enum ctl_status upload(const char *url, struct span bytes)
{
    if (!prepare_bucket(url)) {
        return CTL_USAGE;
    }

    char error[S3_ERROR_BYTES];
    int64_t allowed_ms = time_limit_write_ms();
    if (allowed_ms == 0) {
        ctl_error("timed out before writing %s; use a longer --timeout", url);
        return CTL_UNREACHABLE;
    }
    interrupt_note_change();
    enum s3_result result = s3_put(url, bytes, true, bucket_deadlines(allowed_ms), error);
    if (result == S3_UNKNOWN) {
        ctl_error(
            "cannot write %s (%zu bytes): %s\n"
            "Outcome unknown: check with rosterctl backup verify before retrying.",
            url, bytes.len, error);
        return CTL_UNKNOWN;
    }
    if (result == S3_FAILED) {
        ctl_error("cannot write %s (%zu bytes): %s", url, bytes.len, error);
        return CTL_UNREACHABLE;
    }
    return CTL_OK;
}

enum retention { KEEP_BYTES, DROP_BYTES };

/* Stops as soon as the input cannot be a backup. Returns false after a read error. */
static bool scan_input(FILE *in,
                       enum retention retention,
                       struct buf *bytes,
                       struct backup_scan *scan)
{
    bool may_be_valid = true;
    while (may_be_valid && feof(in) == 0) {
        uint8_t *to = buf_reserve(bytes, CHUNK_BYTES);
        size_t len = fread(to, 1, CHUNK_BYTES, in);
        if (ferror(in) != 0) {
            return false;
        }
        may_be_valid = backup_scan_add(scan, span_of(to, len));
        if (retention == KEEP_BYTES) {
            bytes->len += len;
        }
    }
    return true;
}

static enum ctl_status load(const char *name,
                            enum retention retention,
                            struct buf *bytes,
                            struct backup_file *file)
{
    *bytes = BUF_EMPTY;
    file->about = NULL;
    if (s3_is_url(name)) {
        return download(name, bytes, file);
    }

    FILE *in = input_open(name);
    if (in == NULL) {
        return CTL_USAGE;
    }
    struct backup_scan *scan = backup_scan_new();
    bool is_read = scan_input(in, retention, bytes, scan);
    if (!is_read) {
        input_report_error(name);
    }
    input_close(in);
    const char *problem = backup_scan_finish(scan, file);
    if (!is_read) {
        return CTL_USAGE;
    }
    return report(name, problem);
}

enum ctl_status backup_load(const char *name, struct buf *bytes, struct backup_file *file)
{
    return load(name, KEEP_BYTES, bytes, file);
}

static enum ctl_status save(const char *name, struct span bytes)
{
    char part[PATH_MAX];
    if (strcmp(name, "-") == 0) { /* main.c reports a write error */
        bool is_written = terminal_write_binary(bytes);
        return is_written ? CTL_OK : CTL_WRITE_FAILED;
    }
    if (s3_is_url(name)) {
        return upload(name, bytes);
    }
    snprintf(part, sizeof part, "%s.%d.part", name, (int)getpid());
    int error = atomic_file_write(name, part, bytes);
    if (error != 0) {
        ctl_error("cannot write %s (%zu bytes): %s", name, bytes.len, strerror(error));
        return CTL_WRITE_FAILED;
    }
    return CTL_OK;
}

enum ctl_status backup_fetch(struct ctl *ctl, size_t node, const char *path, const char *name)
{
    struct span bytes = SPAN_NULL;
    struct backup_file file = {0};
    bool is_output = strcmp(name, "-") == 0;
    if (is_output && isatty(STDOUT_FILENO)) {
        ctl_error(
            "cannot write a backup to a terminal; redirect the output, without ssh -t or kubectl "
            "exec -t");
        return CTL_USAGE;
    }
    if (!is_output && access(name, F_OK) == 0) {
        ctl_error("%s already exists; choose another file name", name);
        return CTL_USAGE;
    }

    enum ctl_status status = client_transfer(ctl->client, node, path, &bytes);
    if (status == CTL_OK) {
        status = check("the downloaded file", bytes, &file);
    }
    if (status == CTL_OK) {
        status = save(name, bytes);
    }
    if (status == CTL_OK) {
        describe(ctl, &file, is_output ? stderr : stdout);
    }
    json_decref(file.about);
    return status;
}

/* Probes first, because a transfer would spend all of --timeout on an unresponsive node. */
enum ctl_status backup_run(struct ctl *ctl, int argc, char **argv)
{
    json_t *cluster;
    (void)argc;
    enum ctl_status status = client_request(ctl->client, "GET", "/v1/cluster", NULL, &cluster);
    json_decref(cluster);
    if (status != CTL_OK) {
        return status;
    }
    return backup_fetch(ctl, CLIENT_ANY_NODE, "/v1/backup", argv[0]);
}

void backup_warn_if_empty(const struct backup_file *file)
{
    /* Many services save no offsets, but they have groups. An old file does not tell of a loss. */
    bool may_be_lost = !json_is_false(json_object_get(file->about, "has_lost_offsets"));
    bool is_suspect = may_be_lost || ctl_integer(file->about, "groups") == 0;
    if (is_suspect && ctl_integer(file->about, "offsets") == 0) {
        ctl_error(
            "this backup has no offsets. If its cluster was formed again after a loss, "
            "use a backup with another identity than %s",
            ctl_text(file->about, "cluster_identity"));
    }
}

enum ctl_status backup_verify_run(struct ctl *ctl, int argc, char **argv)
{
    struct buf bytes;
    struct backup_file file;
    (void)argc;
    enum ctl_status status = load(argv[0], DROP_BYTES, &bytes, &file);
    if (status == CTL_OK) {
        backup_warn_if_empty(&file);
        describe(ctl, &file, stdout);
    }
    json_decref(file.about);
    buf_close(&bytes);
    return status;
}
