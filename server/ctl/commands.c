#include "server/ctl/commands.h"

#include <stddef.h>
#include <string.h>

#include "server/ctl/work/options.h"
#include "server/ctl/work/work.h"

/* clang-format off */
#define MANY INT32_MAX
/* The offset of a field in struct ctl. It does not compile if the field has another type. */
#define FIELD(field, type) _Generic(((struct ctl *)0)->field, type: offsetof(struct ctl, field))
#define OPTION(field, name, value, help) {name, value, help, FIELD(field, const char *), 0}
#define FLAG(field, name, help) {name, "", help, FIELD(field, bool), 0}
#define NO_OPTIONS {0}
#define WATCH {"watch", "", "repeats the command every two seconds", FIELD(watches, bool), 'w'}
#define EXECUTE FLAG(executes, "execute", "applies the change; the default is a dry run")
/* See commands/requirements.h. */
#define GUARD FLAG(executes, "execute", "proceeds even if a running shard would lose its owner")
#define IF_NOT_EXISTS(help) FLAG(may_exist, "if-not-exists", help)
#define FORCE_STANDALONE \
    FLAG(is_forced, "force", "proceeds despite recent commits by non-members")
#define SEEK_OPTIONS EXECUTE, \
    FLAG(group_seek.removes_owner, "remove-owner", \
         "removes the shards' owners, as remove-member does"), \
    FLAG(group_seek.allows_out_of_range, "allow-out-of-range", \
         "accepts offsets outside Kafka's log, or beyond a reported end"), \
    FLAG(group_seek.skips_retired, "skip-retired", \
         "leaves out retired shards, which cannot be rewound"), \
    FLAG(group_seek.discards_cursor, "discard-cursor", \
         "lets an offset replace a cursor or a start time"), \
    FORCE_STANDALONE
#define FORCE_NODES \
    FLAG(is_forced, "force", "allows a two-node cluster, or a node that has never connected")
#define NEW_PASSWORD \
    OPTION(password.file, "new-password-file", "FILE", "the new password (default: stdin)"), \
    FLAG(password.generates, "generate", "generates the password, and prints it once")
#define PERMISSIONS \
    OPTION(acl.role, "role", "worker|operator|monitor", "the permissions of this role"), \
    OPTION(acl.group, "group", "GROUP,...", "applies to these groups; 'crawl-*' is a prefix"), \
    OPTION(acl.topic, "topic", "TOPIC,...", "applies to these topics"), \
    OPTION(acl.host, "host", "ADDRESS[/BITS]", "applies only to clients with these addresses")
#define OPERATIONS \
    FLAG(acl.is_cluster, "cluster", "applies to the cluster"), \
    OPTION(acl.allow, "allow", "OPERATION,...", "allows read, describe, create, alter, all, ..."), \
    OPTION(acl.deny, "deny", "OPERATION,...", "denies these operations")
#define MEMBERS \
    OPTION(group_drain.rack, "rack", "RACK", \
           "instead of MEMBER: all current members in this rack"), \
    OPTION(group_drain.host, "host", "HOST", "instead of MEMBER: all current members on this host")
/* A row ends by opening the next one, so that a mark before a row is part of its initializer. */
#define EXPERIMENTAL .tier = TIER_EXPERIMENTAL,
#define COMMAND(words_, operands, min, max, run, summary, example, details, ...) \
    .words = words_, operands, min, max, run, summary, example, details, \
    (const struct command_option[]){__VA_ARGS__, {0}}}, {
#define CREDENTIAL(name, value, help) {name, value, help, 0, 0},
#define WORK_OPTION(key, name, value, help) {name, value, help, 0, \
    OPTIONS_KEY_##key == OPTIONS_KEY_BOOTSTRAP ? 'b' : 0},
/* clang-format on */

const struct command commands_all[] = {{
#include "server/ctl/commands.def"
    .words = NULL,
}};

const struct command_option commands_global_options[] = {
    {"bootstrap", "HOST[:PORT],...",
     "admin endpoints ($ROSTER_BOOTSTRAP, or localhost); the default port is 9094", 0, 'b'},
    {"output", "table|wide|json", "output format (table); wide shows all columns in full", 0, 'o'},
    {"timeout", "DURATION", "timeout of the whole command, such as 5m (15s per request)", 0, 0},
#include "server/ctl/client/credentials.def"
    {"help", "", "shows help for the command", 0, 'h'},
    {0},
};

static const struct command_option work_options[] = {
#include "server/ctl/work/options.def"

#include "server/ctl/client/credentials.def"
    {0},
};

int commands_count_words(const struct command *command)
{
    return strchr(command->words, ' ') == NULL ? 1 : 2;
}

bool commands_has_noun(const struct command *command, const char *noun)
{
    return strncmp(command->words, noun, strlen(noun)) == 0 && command->words[strlen(noun)] == ' ';
}

bool commands_is_noun(const char *word)
{
    const struct command *command = commands_all;
    while (command->words != NULL && !commands_has_noun(command, word)) {
        command++;
    }
    return command->words != NULL;
}

static bool is_named_by(const struct command *command, int argc, char **argv)
{
    if (argc < commands_count_words(command)) {
        return false;
    }
    const char *space = strchr(command->words, ' ');
    if (space == NULL) {
        return strcmp(argv[0], command->words) == 0;
    }
    return commands_has_noun(command, argv[0]) && strcmp(argv[1], space + 1) == 0;
}

const struct command *commands_find(int argc, char **argv)
{
    for (const struct command *command = commands_all; command->words != NULL; command++) {
        if (is_named_by(command, argc, argv)) {
            return command;
        }
    }
    return NULL;
}

const struct command_option *commands_options(const struct command *command)
{
    return strcmp(command->words, WORK_NAME) == 0 ? work_options : command->options;
}

static const struct command_option *find_in(const struct command_option *option, const char *name)
{
    while (option->name != NULL && strcmp(option->name, name) != 0) {
        option++;
    }
    return option->name != NULL ? option : NULL;
}

const struct command_option *commands_find_option(const struct command *command, const char *name)
{
    const struct command_option *option = find_in(commands_global_options, name);
    if (option != NULL || command == NULL) {
        return option;
    }
    return find_in(commands_options(command), name);
}

static bool takes_shards(const struct command *command)
{
    return strncmp(command->operands, "TOPIC NAME", strlen("TOPIC NAME")) == 0;
}

bool commands_split_shards(const struct command *command, int *argc, char ***argv)
{
    if (*argc == 0 || !takes_shards(command)) {
        return true;
    }
    char *topic = (*argv)[0];
    size_t len = strcspn(topic, "/");
    bool is_joined = topic[len] == '/';
    for (int i = 1; i < *argc; i++) {
        char **shard = &(*argv)[i];
        if (strncmp(*shard, topic, len) == 0 && (*shard)[len] == '/') {
            *shard += len + 1;
        } else if (is_joined) {
            ctl_error("%s does not begin with %.*s/; all shards must be in one topic", *shard,
                      (int)len, topic);
            return false;
        }
    }
    if (is_joined) {
        /* The first operand becomes two, so the operands now begin one place earlier. */
        char **operands = *argv - 1;
        topic[len] = '\0';
        operands[0] = topic;
        operands[1] = topic + len + 1;
        *argv = operands;
        *argc += 1;
    }
    return true;
}
