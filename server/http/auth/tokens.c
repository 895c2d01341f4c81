#include "server/http/auth/tokens.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/crypto.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "rpc/base/ensure.h"
#include "rpc/base/text_file.h"
#include "server/config/endpoint.h"
#include "server/http/limits.h"
#include "server/system/log/audit_log.h"
#include "server/system/log/log.h"

enum { POLL_MS = 1000, DIGITS = 2 * SHA256_DIGEST_LENGTH, MESSAGE_BYTES = 600 };

struct token {
    uint8_t digest[SHA256_DIGEST_LENGTH];
    struct span user;
};

static int compare(const void *a, const void *b)
{
    return memcmp(a, b, SHA256_DIGEST_LENGTH);
}

/* Returns what is wrong, or NULL. */
static const char *read_contents(int fd, struct buf *text)
{
    struct stat about;
    bool is_regular = fstat(fd, &about) == 0 && S_ISREG(about.st_mode);
    if (!is_regular || (about.st_mode & S_IWOTH) != 0) {
        return "it must be a regular file that is not world-writable";
    }

    while (text->len <= HTTP_TOKENS_BYTES) {
        uint8_t chunk[4096];
        ssize_t count = read(fd, chunk, sizeof chunk);
        if (count < 0) {
            return strerror(errno);
        }
        if (count == 0) {
            return text_file_check(buf_span(text));
        }
        buf_append(text, chunk, (size_t)count);
    }
    return "it is longer than 256 KiB";
}

/* Returns what is wrong, or NULL. */
static const char *read_file(const char *path, struct buf *text)
{
    /* Without O_NONBLOCK, opening a FIFO would block the event loop. */
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0) {
        return strerror(errno);
    }
    const char *error = read_contents(fd, text);
    close(fd);
    return error;
}

static bool read_line(struct span line, struct token *token)
{
    if (line.len < DIGITS + 2) { /* the digest, a blank, and a name of one byte */
        return false;
    }
    if (line.data[DIGITS] != ' ' && line.data[DIGITS] != '\t') {
        return false;
    }
    for (int i = 0; i < DIGITS; i++) {
        int value = OPENSSL_hexchar2int(line.data[i]);
        if (value < 0) {
            return false;
        }
        token->digest[i / 2] = (uint8_t)(token->digest[i / 2] << 4 | value);
    }
    token->user = endpoint_trim(span_of(line.data + DIGITS, line.len - DIGITS));
    return !text_file_has_comment(token->user);
}

static void forget(struct tokens *tokens)
{
    buf_close(&tokens->text);
    buf_close(&tokens->rows);
}

/* Adds a row for every valid line. Returns the number of the first invalid line, or 0. */
static int read_lines(struct span text, struct buf *rows)
{
    int bad_line = 0;
    for (int number = 1; text.len > 0; number++) {
        struct span line = text_file_next_line(&text);
        line = endpoint_trim(line);
        if (line.len == 0 || line.data[0] == '#') {
            continue;
        }

        struct token token = {0};
        if (read_line(line, &token)) {
            buf_append(rows, &token, sizeof token);
        } else if (bad_line == 0) {
            bad_line = number;
        }
    }
    return bad_line;
}

/* Takes every good line. Returns false if anything is wrong. */
static bool load(struct tokens *tokens, char *message, size_t message_len)
{
    forget(tokens);
    const char *error = read_file(tokens->path, &tokens->text);
    if (error != NULL) {
        snprintf(message, message_len, "http.tokens.file: %.300s: %s", tokens->path, error);
        return false;
    }

    int bad_line = read_lines(buf_span(&tokens->text), &tokens->rows);
    if (tokens->rows.len > 0) {
        qsort(tokens->rows.data, tokens->rows.len / sizeof(struct token), sizeof(struct token),
              compare);
    }
    if (bad_line != 0) {
        snprintf(message, message_len,
                 "http.tokens.file: %.300s:%d: expected the token's SHA-256 as 64 hexadecimal "
                 "digits, a space, and a user name; a comment needs a line of its own",
                 tokens->path, bad_line);
    }
    return bad_line == 0;
}

bool tokens_check(const char *path, char *message, size_t message_len)
{
    if (path[0] == '\0') {
        return true;
    }
    struct tokens tokens = {.path = path};
    bool is_good = load(&tokens, message, message_len);
    forget(&tokens);
    return is_good;
}

static void load_and_log(struct tokens *tokens)
{
    char message[MESSAGE_BYTES];
    bool is_good = load(tokens, message, sizeof message);
    size_t count = tokens->rows.len / sizeof(struct token);
    if (is_good) {
        log_event(LOG_LEVEL_INFO, "tokens_loaded count=%zu", count);
    } else {
        log_event(LOG_LEVEL_ERROR, "tokens_incomplete count=%zu reason=\"%s\"", count, message);
    }
    audit_log_node("tokens_loaded", "file", tokens->path, is_good ? NULL : message);
}

static void on_changed(uv_fs_poll_t *poll, int status, const uv_stat_t *was, const uv_stat_t *is)
{
    (void)status;
    (void)was;
    (void)is;
    load_and_log(poll->data);
}

void tokens_open(struct tokens *tokens, uv_loop_t *loop, const char *path)
{
    *tokens = (struct tokens){.path = path, .poll.data = tokens};
    if (path[0] != '\0') {
        ensure(uv_fs_poll_init(loop, &tokens->poll) == 0);
        ensure(uv_fs_poll_start(&tokens->poll, on_changed, path, POLL_MS) == 0);
        load_and_log(tokens);
    }
}

void tokens_close(struct tokens *tokens)
{
    if (tokens->path[0] != '\0') {
        uv_close((uv_handle_t *)&tokens->poll, NULL);
    }
    forget(tokens);
}

struct span tokens_find(const struct tokens *tokens, struct span token)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];
    if (tokens->rows.len == 0 || token.len == 0) {
        return SPAN_NULL;
    }
    SHA256(token.data, token.len, digest);
    const struct token *found = bsearch(digest, tokens->rows.data, tokens->rows.len / sizeof *found,
                                        sizeof *found, compare);
    return found != NULL ? found->user : SPAN_NULL;
}
