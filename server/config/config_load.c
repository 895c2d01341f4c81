/* Reads values from the file, the environment and the command line. A later one of these wins. */
#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/base/decimal.h"
#include "rpc/base/span_split.h"
#include "rpc/base/text_file.h"
#include "server/config/config.h"

enum { FILE_BYTES_MAX = 1 << 20, READ_BYTES = 4096, KEY_BYTES_MAX = 64 };

/* Splits "key=value" at the first '='. Returns false if [text] has another form. */
static bool split(struct span text, struct span *key, struct span *value)
{
    struct span rest = text;
    struct span name = span_take_until(&rest, '=');
    if (name.len == text.len) {
        return false;
    }
    *key = endpoint_trim(name);
    *value = endpoint_trim(rest);

    /* Java also accepts "key: value" and "key value". There the '=' belongs to the value, such as a
     * password in Base64, which an error must not show as part of an unknown key. */
    for (size_t i = 0; i < key->len; i++) {
        if (key->data[i] == ':' || isblank(key->data[i])) {
            return false;
        }
    }
    return true;
}

/* Adds [key] to [seen], and returns whether it was there before, in any letter case. Each key in
 * [seen] stands between two newlines. */
static bool is_repeated(struct buf *seen, struct span key)
{
    size_t before = seen->len;
    buf_append(seen, "\n", 1);
    for (size_t i = 0; i < key.len; i++) {
        uint8_t letter = (uint8_t)tolower(key.data[i]);
        buf_append(seen, &letter, 1);
    }
    buf_append(seen, "\n", 1);
    return memmem(seen->data, before, seen->data + before, seen->len - before) != NULL;
}

/* [line] is not empty. Java's properties, and so Kafka's files, have both kinds. */
static bool is_comment(struct span line)
{
    return line.data[0] == '#' || line.data[0] == '!';
}

enum directory_content { DIRECTORY_MISSING_OR_EMPTY, DIRECTORY_HAS_ENTRIES, DIRECTORY_UNKNOWN };

static enum directory_content content_of(const char *path)
{
    DIR *directory = opendir(path);
    if (directory == NULL) {
        return errno == ENOENT ? DIRECTORY_MISSING_OR_EMPTY : DIRECTORY_UNKNOWN;
    }
    int entries = 0;
    while (readdir(directory) != NULL) {
        entries++;
    }
    closedir(directory);
    return entries > 2 ? DIRECTORY_HAS_ENTRIES : DIRECTORY_MISSING_OR_EMPTY; /* "." and ".." */
}

/* A node of an earlier release has taken the comment for a part of the path. If the operator only
 * removed the comment, the node would start without that data. */
static void report_misplaced_data(const struct config_row *row,
                                  struct span value,
                                  const char *where,
                                  struct buf *errors)
{
    if (strcmp(row->key, "data.dir") != 0 && strcmp(row->key, "backup.dir") != 0) {
        return;
    }
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%.*s", (int)value.len, (const char *)value.data);
    if (content_of(path) == DIRECTORY_HAS_ENTRIES) {
        config_error(errors,
                     "%s: the directory \"%.800s\" holds data; while the node is stopped, move "
                     "that to the directory that %s is meant to name",
                     where, path, row->key);
    }
}

/* A comment after a value would become a part of it, as it does in Kafka. */
static void set_unless_commented(struct config *config,
                                 struct span key,
                                 struct span value,
                                 const char *where,
                                 struct buf *errors)
{
    const struct config_row *row = config_find_row(key);
    /* A secret may have any character, and PEM has comments between its certificates. */
    bool is_pem = memmem(value.data, value.len, "-----BEGIN", strlen("-----BEGIN")) != NULL;
    bool may_have_comment = row == NULL || config_is_secret(row) || is_pem;
    if (may_have_comment || !text_file_has_comment(value)) {
        config_set(config, key, value, where, errors);
        return;
    }
    config_error(errors,
                 "%s: %s: a comment needs a line of its own; if the # is a part of the value, set "
                 "the key with a flag",
                 where, row->key);
    report_misplaced_data(row, value, where, errors);
}

static void load_line(struct config *config,
                      struct span line,
                      const char *where,
                      struct buf *seen,
                      struct buf *errors)
{
    struct span key;
    struct span value;
    if (line.len == 0 || is_comment(line)) {
        return;
    }
    if (!split(line, &key, &value)) {
        config_error(errors, "%s: expected key=value, or # before a comment", where);
    } else if (is_repeated(seen, key)) {
        config_error(errors, "%s: duplicate key %.*s; remove one of the lines", where, (int)key.len,
                     (const char *)key.data);
    } else {
        set_unless_commented(config, key, value, where, errors);
    }
}

/* Cuts the next line off [text], and returns it without the blanks around it. */
static struct span next_line(struct span *text)
{
    struct span line = text_file_next_line(text);
    return endpoint_trim(line);
}

static bool ends_with_backslash(struct span line)
{
    return line.len > 0 && line.data[line.len - 1] == '\\';
}

void config_load_text(struct config *config, struct span text, const char *name, struct buf *errors)
{
    const char *problem = text_file_check(text);
    if (problem != NULL) {
        config_error(errors, "cannot read %s: %s", name, problem);
        return;
    }

    struct buf seen = BUF_EMPTY;
    struct buf line = BUF_EMPTY;
    for (unsigned number = 1; text.len > 0; number++) {
        char where[300];
        snprintf(where, sizeof where, "%.256s:%u", name, number);
        struct span part = next_line(&text);
        line.len = 0;
        buf_append(&line, part.data, part.len);

        /* As in Kafka's files, a backslash at the end joins the next line to this one. */
        while (ends_with_backslash(part) && text.len > 0) {
            if (is_comment(buf_span(&line))) {
                break; /* a comment does not continue */
            }
            line.len--;
            part = next_line(&text);
            buf_append(&line, part.data, part.len);
            number++;
        }
        load_line(config, buf_span(&line), where, &seen, errors);
    }
    buf_close(&line);
    buf_close(&seen);
}

enum file_need { FILE_REQUIRED, FILE_IF_PRESENT, FILE_IF_PERMITTED };

static void report_unopened(const char *path, enum file_need need, int error, struct buf *errors)
{
    if (need != FILE_REQUIRED && error == ENOENT) {
        return;
    }
    if (need == FILE_IF_PERMITTED && error == EACCES) {
        log_event(LOG_LEVEL_INFO, "config_skipped file=%s reason=\"%s\"", path, strerror(error));
    } else if (need == FILE_IF_PRESENT && error == EACCES) {
        config_error(errors,
                     "cannot open %s: %s; run as the service's user, or name another file with "
                     "--config, such as /dev/null",
                     path, strerror(error));
    } else {
        config_error(errors, "cannot open %s: %s", path, strerror(error));
    }
}

static void load_file(struct config *config,
                      const char *path,
                      enum file_need need,
                      struct buf *errors)
{
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        report_unopened(path, need, errno, errors);
        return;
    }

    struct buf text = BUF_EMPTY;
    size_t got;
    do {
        uint8_t *room = buf_reserve(&text, READ_BYTES);
        got = fread(room, 1, READ_BYTES, file);
        text.len += got;
    } while (got > 0 && text.len <= FILE_BYTES_MAX);

    if (ferror(file)) {
        config_error(errors, "cannot read %s: %s", path, strerror(errno));
    } else if (text.len > FILE_BYTES_MAX) {
        config_error(errors, "%s: the file is longer than %d bytes", path, FILE_BYTES_MAX);
    } else {
        config_load_text(config, buf_span(&text), path, errors);
    }
    fclose(file);
    buf_close(&text);
}

/* Writes the name of the variable that sets [key]: ROSTER_NODE_ID for node.id. */
static void variable_name(const char *key, char *out, size_t size)
{
    size_t at = (size_t)snprintf(out, size, "ROSTER_");
    for (; *key != '\0' && at + 1 < size; key++) {
        out[at++] = (char)(*key == '.' ? '_' : toupper((unsigned char)*key));
    }
    out[at] = '\0';
}

static const struct config_row *find_variable(const char *name, size_t len)
{
    for (size_t i = 0; i < config_rows_count; i++) {
        char known[KEY_BYTES_MAX + 8];
        if (config_rows[i].key == NULL) {
            continue;
        }
        variable_name(config_rows[i].key, known, sizeof known);
        if (strlen(known) == len && memcmp(name, known, len) == 0) {
            return &config_rows[i];
        }
    }
    return NULL;
}

/* Reports a variable whose name is nearly that of a key. Other variables are no error: Kubernetes
 * sets ROSTER_SERVICE_HOST and similar names where a service called "roster" runs. */
static void report_misspelt(const char *name, size_t len, struct buf *errors)
{
    if (strncmp(name, "ROSTER_LISTENER_NAME_", strlen("ROSTER_LISTENER_NAME_")) == 0) {
        config_error(
            errors,
            "environment: %.*s: per-listener keys cannot be variables; set " CONFIG_LISTENER_PREFIX
            "NAME.KEY in the file or as a flag",
            (int)len, name);
        return;
    }

    char key[KEY_BYTES_MAX];
    size_t at = 0;
    for (size_t i = strlen("ROSTER_"); i < len && at < sizeof key; i++) {
        key[at++] = (char)(name[i] == '_' ? '.' : tolower((unsigned char)name[i]));
    }
    const char *nearest = config_nearest(span_of(key, at));
    if (nearest == NULL) {
        return;
    }

    /* This error keeps the node from starting, so the lengths must also differ by one at most. */
    size_t known_len = strlen(nearest);
    bool is_near = at + 1 >= known_len && at <= known_len + 1;
    if (is_near) {
        char known[KEY_BYTES_MAX + 8];
        variable_name(nearest, known, sizeof known);
        config_error(errors, "environment: unknown variable %.*s; did you mean %s?", (int)len, name,
                     known);
    }
}

static void load_environment(struct config *config,
                             const char *const *environment,
                             struct buf *errors)
{
    for (; *environment != NULL; environment++) {
        const char *name = *environment;
        const char *equals = strchr(name, '=');
        if (equals == NULL || strncmp(name, "ROSTER_", strlen("ROSTER_")) != 0) {
            continue;
        }
        size_t len = (size_t)(equals - name);
        const struct config_row *row = find_variable(name, len);
        if (row == NULL) {
            report_misspelt(name, len, errors);
            continue;
        }
        char where[KEY_BYTES_MAX + 32];
        snprintf(where, sizeof where, "environment: %.*s", (int)len, name);
        /* The files of variables that systemd and Docker read pass such a comment on, too. */
        struct span value = endpoint_trim(span_from_cstr(equals + 1));
        set_unless_commented(config, span_from_cstr(row->key), value, where, errors);
    }
}

/* An argument of the form "--name=value" or "--name value". */
struct flag {
    struct span name;
    const char *value; /* NULL: there is no '=' */
};

static bool parse_flag(const char *argument, struct flag *flag)
{
    if (strncmp(argument, "--", 2) != 0 || argument[2] == '\0') {
        return false;
    }
    const char *equals = strchr(argument, '=');
    size_t len = equals == NULL ? strlen(argument) : (size_t)(equals - argument);
    flag->name = span_of(argument + 2, len - 2);
    flag->value = equals == NULL ? NULL : equals + 1;
    return true;
}

static bool find_action(struct span name, enum config_action *action)
{
    static const struct {
        const char *name;
        enum config_action action;
    } actions[] = {
        {"help", CONFIG_HELP}, {"help-all", CONFIG_HELP_ALL},  {"version", CONFIG_VERSION},
        {"docs", CONFIG_DOCS}, {"check-config", CONFIG_CHECK}, {"throwaway", CONFIG_THROWAWAY},
    };
    for (size_t i = 0; i < sizeof actions / sizeof actions[0]; i++) {
        if (span_equal(name, span_from_cstr(actions[i].name))) {
            *action = actions[i].action;
            return true;
        }
    }
    return false;
}

/* The values of the flags that are not keys. NULL: the flag is missing. */
struct arguments {
    const char *file;
    const char *backup_to;
    const char *before_index;
};

/* Returns the action that the command line names, and fills [arguments]. Sets the keys that the
 * command line names, unless [config] is NULL: the first call only finds the file, and the second
 * one sets the keys after the file has been read. */
static enum config_action walk_arguments(struct config *config,
                                         int argc,
                                         const char *const *argv,
                                         struct arguments *arguments,
                                         struct buf *errors)
{
    enum config_action action = CONFIG_RUN;
    for (int i = 1; i < argc; i++) {
        struct flag flag;
        if (!parse_flag(argv[i], &flag)) {
            config_error(errors, "command line: \"%.100s\" is not a flag; expected --key=value",
                         argv[i]);
            return CONFIG_USAGE;
        }

        /* A flag without '=' is an action, or takes the next argument as its value. */
        if (flag.value == NULL) {
            if (find_action(flag.name, &action)) {
                continue;
            }
            if (i + 1 == argc) {
                config_error(errors, "command line: %.100s needs a value; expected --key=value",
                             argv[i]);
                return CONFIG_USAGE;
            }
            i++;
            flag.value = argv[i];
        }

        if (span_equal(flag.name, SPAN_LITERAL("config"))) {
            arguments->file = flag.value;
        } else if (span_equal(flag.name, SPAN_LITERAL("backup-to"))) {
            arguments->backup_to = flag.value;
        } else if (span_equal(flag.name, SPAN_LITERAL("before-index"))) {
            arguments->before_index = flag.value;
        } else if (config != NULL) {
            config_set(config, flag.name, span_from_cstr(flag.value), "command line", errors);
        }
    }
    return action;
}

void config_load_flags(struct config *config, struct buf *errors)
{
    if (config->file != NULL) {
        load_file(config, config->file, FILE_REQUIRED, errors);
    }
    struct arguments arguments = {0};
    walk_arguments(config, config->argc, config->argv, &arguments, errors);
}

/* The command line has a flag of a backup, and otherwise asks for [action]. */
static enum config_action take_backup_flags(struct config *config,
                                            const struct arguments *arguments,
                                            enum config_action action,
                                            struct buf *errors)
{
    if (action == CONFIG_CHECK || action == CONFIG_THROWAWAY) {
        config_error(errors,
                     "command line: a backup cannot be combined with --check-config or "
                     "--throwaway");
        return CONFIG_USAGE;
    }
    if (action != CONFIG_RUN) {
        return action;
    }
    bool has_file = arguments->backup_to != NULL && arguments->backup_to[0] != '\0';
    if (!has_file || arguments->before_index == NULL) {
        config_error(errors,
                     "command line: a backup needs both --backup-to FILE and --before-index N");
        return CONFIG_USAGE;
    }
    int64_t index = decimal_parse(span_from_cstr(arguments->before_index), INT64_MAX);
    if (index < 1) {
        config_error(errors,
                     "command line: --before-index \"%.100s\" is not a positive integer; use the "
                     "raft_index of the log event crashed",
                     arguments->before_index);
        return CONFIG_USAGE;
    }
    config->backup_to = arguments->backup_to;
    config->before_index = (uint64_t)index;
    return CONFIG_BACKUP;
}

/* DIR if the command is `rosterd --data.dir=DIR`, and no variable sets a key; otherwise NULL. */
static const char *only_data_dir(int argc, const char *const *argv, const char *const *environment)
{
    for (; *environment != NULL; environment++) {
        if (find_variable(*environment, strcspn(*environment, "=")) != NULL) {
            return NULL;
        }
    }
    struct flag flag;
    if (argc < 2 || !parse_flag(argv[1], &flag)) {
        return NULL;
    }
    int flag_arguments = flag.value == NULL ? 2 : 1;
    if (argc != 1 + flag_arguments || !span_equal(flag.name, SPAN_LITERAL("data.dir"))) {
        return NULL;
    }
    return flag.value == NULL ? argv[2] : flag.value;
}

/* The packages let only the service read the default file. Any user may still try a new node, which
 * is alone and on loopback. The file may be meant to secure existing data, or the ports that
 * further settings open, so with those it must be read. */
static enum file_need need_of_default_file(int argc,
                                           const char *const *argv,
                                           const char *const *environment)
{
    const char *data_dir = only_data_dir(argc, argv, environment);
    bool is_trial = data_dir != NULL && content_of(data_dir) == DIRECTORY_MISSING_OR_EMPTY;
    return is_trial ? FILE_IF_PERMITTED : FILE_IF_PRESENT;
}

enum config_action config_load(struct config *config,
                               int argc,
                               const char *const *argv,
                               const char *const *environment,
                               struct buf *errors)
{
    struct arguments arguments = {0};
    enum config_action action = walk_arguments(NULL, argc, argv, &arguments, errors);
    config->argc = argc;
    config->argv = argv;
    config->file = arguments.file;
    if (arguments.backup_to != NULL || arguments.before_index != NULL) {
        action = take_backup_flags(config, &arguments, action, errors);
    }
    if (action != CONFIG_RUN && action != CONFIG_CHECK && action != CONFIG_BACKUP) {
        return action;
    }

    enum file_need need = FILE_REQUIRED;
    if (config->file == NULL) {
        config->file = CONFIG_DEFAULT_FILE;
        need = need_of_default_file(argc, argv, environment);
    }

    /* Each source overrides the ones before it. */
    load_file(config, config->file, need, errors);
    load_environment(config, environment, errors);
    walk_arguments(config, argc, argv, &arguments, errors);
    return action;
}
