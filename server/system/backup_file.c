#include "server/system/backup_file.h"

#include <openssl/sha.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"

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

const char *backup_file_read(struct span bytes, struct backup_file *file)
{
    uint8_t sum[SHA256_DIGEST_LENGTH];
    *file = (struct backup_file){0};
    if (bytes.len < strlen(FIRST_LINE) + sizeof sum ||
        memcmp(bytes.data, MAGIC, strlen(MAGIC)) != 0) {
        return "is not a Roster backup; if it is compressed, unpack it first";
    }

    /* Checked before the version, so that damage is not reported as another format. */
    const uint8_t *end = bytes.data + bytes.len - sizeof sum;
    ensure(SHA256(bytes.data, bytes.len - sizeof sum, sum) != NULL);
    if (memcmp(sum, end, sizeof sum) != 0) {
        return "is damaged or incomplete: checksum mismatch; use another copy or backup";
    }
    const uint8_t *line = bytes.data + strlen(FIRST_LINE);
    const uint8_t *line_end = memchr(line, '\n', (size_t)(end - line));
    if (line_end != NULL && memcmp(bytes.data, FIRST_LINE, strlen(FIRST_LINE)) == 0) {
        file->about = json_loadb((const char *)line, (size_t)(line_end - line), 0, NULL);
    }
    if (file->about == NULL) {
        return "has a format that this release cannot read; use the release that wrote it";
    }
    file->state = span_of(line_end + 1, (size_t)(end - line_end - 1));
    for (int i = 0; i < BACKUP_FILE_ID_BYTES; i++) {
        snprintf(file->id + 2 * i, 3, "%02x", sum[i]);
    }
    return NULL;
}
