#include "server/system/backup_file.h"

#include <openssl/evp.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"

#define MAGIC "roster-backup "
#define FIRST_LINE MAGIC "1\n"

void backup_file_begin(struct buf *out, const json_t *about)
{
    char *line = json_dumps(about, JSON_COMPACT);
    ensure(line != NULL);
    buf_append(out, FIRST_LINE, strlen(FIRST_LINE));
    buf_append(out, line, strlen(line));
    buf_put_u8(out, '\n');
    free(line);
}

void backup_file_end(struct buf *out)
{
    uint8_t sum[SHA256_DIGEST_LENGTH];
    ensure(SHA256(out->data, out->len, sum) != NULL);
    buf_append(out, sum, sizeof sum);
}

enum { HEAD_BYTES = 65536 };

struct backup_scan {
    size_t len;
    uint8_t head[HEAD_BYTES]; /* the first bytes, which have the two lines */
    EVP_MD_CTX *sum;          /* of all bytes but the tail */
    uint8_t tail[SHA256_DIGEST_LENGTH];
    size_t tail_len;
};

struct backup_scan *backup_scan_new(void)
{
    struct backup_scan *scan = memory_new(sizeof *scan);
    scan->sum = EVP_MD_CTX_new();
    ensure(scan->sum != NULL);
    ensure(EVP_DigestInit_ex(scan->sum, EVP_sha256(), NULL) == 1);
    return scan;
}

/* The last bytes so far may be the checksum, so they are hashed only when others follow. */
static void hash_all_but_tail(struct backup_scan *scan, struct span piece)
{
    size_t new_len = min(piece.len, sizeof scan->tail);
    size_t kept_len = min(scan->tail_len, sizeof scan->tail - new_len);
    size_t dropped_len = scan->tail_len - kept_len;
    ensure(EVP_DigestUpdate(scan->sum, scan->tail, dropped_len) == 1);
    ensure(EVP_DigestUpdate(scan->sum, piece.data, piece.len - new_len) == 1);
    memmove(scan->tail, scan->tail + dropped_len, kept_len);
    memcpy(scan->tail + kept_len, piece.data + piece.len - new_len, new_len);
    scan->tail_len = kept_len + new_len;
}

static bool may_have_magic(const struct backup_scan *scan)
{
    return memcmp(scan->head, MAGIC, min(scan->len, strlen(MAGIC))) == 0;
}

bool backup_scan_add(struct backup_scan *scan, struct span piece)
{
    if (piece.len == 0) {
        return true;
    }
    if (scan->len < HEAD_BYTES) {
        memcpy(scan->head + scan->len, piece.data, min(piece.len, HEAD_BYTES - scan->len));
    }
    scan->len += piece.len;
    hash_all_but_tail(scan, piece);
    return may_have_magic(scan) && scan->len <= BACKUP_FILE_BYTES_MAX;
}

/* Returns the offset of the state, or 0 if the two lines are not of this format. */
static size_t read_lines(const struct backup_scan *scan, struct backup_file *file)
{
    size_t len = min(scan->len - sizeof scan->tail, HEAD_BYTES);
    const uint8_t *line = scan->head + strlen(FIRST_LINE);
    const uint8_t *line_end = memchr(line, '\n', len - strlen(FIRST_LINE));
    if (line_end == NULL || memcmp(scan->head, FIRST_LINE, strlen(FIRST_LINE)) != 0) {
        return 0;
    }
    file->about = json_loadb((const char *)line, (size_t)(line_end - line), 0, NULL);
    return file->about == NULL ? 0 : (size_t)(line_end + 1 - scan->head);
}

static const char *judge(struct backup_scan *scan, struct backup_file *file, size_t *state_at)
{
    uint8_t sum[SHA256_DIGEST_LENGTH];
    *file = (struct backup_file){0};
    if (scan->len < strlen(FIRST_LINE) + sizeof sum || !may_have_magic(scan)) {
        return "is not a Roster backup; if it is compressed, unpack it first";
    }
    static_assert(BACKUP_FILE_BYTES_MAX >> 20 == 2046, "the text below says so");
    if (scan->len > BACKUP_FILE_BYTES_MAX) {
        return "exceeds the limit of 2046 MiB, so it is not a Roster backup";
    }

    /* Checked before the version, so that damage is not reported as another format. */
    ensure(EVP_DigestFinal_ex(scan->sum, sum, NULL) == 1);
    if (memcmp(sum, scan->tail, sizeof sum) != 0) {
        return "is damaged or incomplete: checksum mismatch; use another copy or backup";
    }
    *state_at = read_lines(scan, file);
    if (*state_at == 0) {
        return "has a format that this release cannot read; use the release that wrote it";
    }
    for (int i = 0; i < BACKUP_FILE_ID_BYTES; i++) {
        snprintf(file->id + 2 * i, 3, "%02x", sum[i]);
    }
    return NULL;
}

static const char *finish(struct backup_scan *scan, struct backup_file *file, size_t *state_at)
{
    const char *problem = judge(scan, file, state_at);
    EVP_MD_CTX_free(scan->sum);
    free(scan);
    return problem;
}

const char *backup_scan_finish(struct backup_scan *scan, struct backup_file *file)
{
    size_t state_at;
    return finish(scan, file, &state_at);
}

const char *backup_file_read(struct span bytes, struct backup_file *file)
{
    size_t state_at = 0;
    struct backup_scan *scan = backup_scan_new();
    backup_scan_add(scan, bytes);
    const char *problem = finish(scan, file, &state_at);
    if (problem == NULL) {
        file->state = span_of(bytes.data + state_at, bytes.len - state_at - SHA256_DIGEST_LENGTH);
    }
    return problem;
}
