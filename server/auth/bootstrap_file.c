#include "server/auth/bootstrap_file.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/auth/base64.h"
#include "server/auth/limits.h"
#include "server/auth/sasl_parse.h"
#include "server/auth/scram_keys.h"
#include "server/config/endpoint.h"

#define FORMS "expected NAME:PASSWORD, or SCRAM-SHA-256=[name=NAME,password=PASSWORD]"

/* What a line says. */
struct entry {
    struct span name, password, iterations, salt, salted_password;
};

struct loader {
    struct arena *arena;
    struct change_users_request *request;
    struct buf bytes; /* of base64 */
};

/* All functions with such a result return NULL, or what is wrong. They never quote the line. */
static const char *read_fields(struct span rest, struct entry *entry)
{
    const struct {
        const char *prefix;
        struct span *value;
    } fields[] = {{"name=", &entry->name},
                  {"password=", &entry->password},
                  {"iterations=", &entry->iterations},
                  {"salt=", &entry->salt},
                  {"saltedpassword=", &entry->salted_password}};
    const size_t count = sizeof fields / sizeof fields[0];
    if (rest.len == 0 || rest.data[--rest.len] != ']') {
        return FORMS;
    }
    while (!span_is_null(rest)) {
        struct span text = endpoint_trim(sasl_parse_field(&rest, ','));
        size_t i = 0;
        while (i < count && !sasl_parse_prefix(&text, fields[i].prefix)) {
            i++;
        }
        if (i == count) {
            return "the fields are name, password, iterations, salt and saltedpassword, and a "
                   "value must not contain a comma";
        }
        bool is_quoted = text.len >= 2 && text.data[0] == '"' && text.data[text.len - 1] == '"';
        *fields[i].value = is_quoted ? span_of(text.data + 1, text.len - 2) : text;
    }
    return NULL;
}

static struct span decode(struct loader *loader, struct span text)
{
    loader->bytes.len = 0;
    return base64_read(&loader->bytes, text) ? buf_span(&loader->bytes) : SPAN_EMPTY;
}

static const char *make_salt(struct loader *loader,
                             const struct entry *entry,
                             struct scram_keys *keys)
{
    if (!span_is_null(entry->iterations)) {
        char digits[8];
        char *end;
        int len = snprintf(digits, sizeof digits, "%.*s", (int)entry->iterations.len,
                           (const char *)entry->iterations.data);
        keys->rounds = (int32_t)strtol(digits, &end, 10);
        if (end - digits != len || keys->rounds < LIMIT_ROUNDS_MIN ||
            keys->rounds > LIMIT_ROUNDS_MAX) {
            return "iterations must be 4096 to 16384";
        }
    }
    if (!span_is_null(entry->salt)) {
        struct span salt = decode(loader, entry->salt);
        if (salt.len < LIMIT_SALT_BYTES_MIN || salt.len > LIMIT_SALT_BYTES_MAX) {
            return "salt must be 8 to 256 bytes in base64";
        }
        memcpy(keys->salt, salt.data, salt.len);
        keys->salt_len = salt.len;
    }
    return NULL;
}

static const char *make_keys(struct loader *loader,
                             const struct entry *entry,
                             struct scram_keys *keys)
{
    if (span_is_null(entry->salted_password)) {
        if (entry->password.len == 0 || entry->password.len > LOGIN_PASSWORD_BYTES) {
            return "a password must be 1 to 1024 bytes long";
        }
        scram_keys_from_password(keys, entry->password);
        return NULL;
    }
    struct span salted = decode(loader, entry->salted_password);
    if (salted.len != user_key_bytes(keys->mechanism) || span_is_null(entry->salt) ||
        !span_is_null(entry->password)) {
        return "saltedpassword must be base64 of the hash's length; it requires salt and excludes "
               "password";
    }
    scram_keys_from_salted(keys, salted);
    return NULL;
}

static const char *add(struct loader *loader, const struct entry *entry, int8_t mechanism)
{
    struct change_users_request *request = loader->request;
    if (!user_name_is_legal(entry->name)) {
        return "invalid user name";
    }
    if (request->count == LOGIN_BOOTSTRAP_CREDENTIALS) {
        return "the file has too many users; add further ones with rosterctl user add";
    }
    for (int32_t i = 0; i < request->count; i++) {
        if (span_equal(request->changes[i].name, entry->name) &&
            request->changes[i].credential.mechanism == mechanism) {
            return "an earlier line has the same user and mechanism";
        }
    }
    struct scram_keys *keys = arena_alloc(loader->arena, sizeof *keys);
    *keys = scram_keys_random_salt(mechanism);
    const char *error = make_salt(loader, entry, keys);
    error = error != NULL ? error : make_keys(loader, entry, keys);
    request->changes[request->count++] = (struct user_change){
        .name = arena_copy(loader->arena, entry->name), .credential = scram_keys_credential(keys)};
    return error;
}

static const char *read_line(struct loader *loader, struct span line)
{
    struct entry entry = {0};
    if (line.len == 0 || line.data[0] == '#') {
        return NULL;
    }
    int8_t mechanism = sasl_parse_prefix(&line, "SCRAM-SHA-256=[")   ? USER_SHA_256
                       : sasl_parse_prefix(&line, "SCRAM-SHA-512=[") ? USER_SHA_512
                                                                     : 0;
    if (mechanism != 0) {
        const char *error = read_fields(line, &entry);
        return error != NULL ? error : add(loader, &entry, mechanism);
    }
    entry.name = sasl_parse_field(&line, ':');
    entry.password = line;
    const char *error = span_is_null(line) ? FORMS : add(loader, &entry, USER_SHA_256);
    return error != NULL ? error : add(loader, &entry, USER_SHA_512);
}

/* A group may read the file, since Kubernetes mounts a secret so for a pod with an fsGroup. */
static const char *load(const char *path, uint8_t *bytes, struct span *text)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return strerror(errno);
    }
    struct stat status;
    ssize_t len = fstat(fd, &status) == 0 ? read(fd, bytes, LOGIN_BOOTSTRAP_FILE_BYTES + 1) : -1;
    const char *error = len < 0 ? strerror(errno) : NULL;
    close(fd);
    if (error != NULL) {
        return error;
    }
    *text = span_of(bytes, (size_t)len);
    if ((status.st_mode & (S_IWGRP | S_IRWXO)) != 0) {
        return "it is accessible to other users; run chmod 600 on it";
    }
    return len > LOGIN_BOOTSTRAP_FILE_BYTES ? "it is too long" : NULL;
}

bool bootstrap_file_read(const char *path,
                         struct arena *arena,
                         struct change_users_request *request,
                         char *message,
                         size_t message_len)
{
    uint8_t bytes[LOGIN_BOOTSTRAP_FILE_BYTES + 1];
    struct loader loader = {arena, request, BUF_EMPTY};
    struct span rest = SPAN_NULL;
    char where[32] = "";
    *request = (struct change_users_request){
        .changes = arena_alloc(arena, LOGIN_BOOTSTRAP_CREDENTIALS * sizeof *request->changes)};
    const char *error = load(path, bytes, &rest);
    for (int number = 1; error == NULL && !span_is_null(rest); number++) {
        error = read_line(&loader, endpoint_trim(sasl_parse_field(&rest, '\n')));
        if (error != NULL) {
            snprintf(where, sizeof where, ":%d", number);
        }
    }
    OPENSSL_cleanse(bytes, sizeof bytes);
    buf_close(&loader.bytes);
    if (error == NULL && request->count == 0) {
        error = "it contains no users; " FORMS;
    }
    if (error != NULL) {
        snprintf(message, message_len, "scram.bootstrap.file: %s%s: %s", path, where, error);
    }
    return error == NULL;
}
