#include "server/ctl/cli/suggestion.h"

#include <stdio.h>
#include <string.h>

#include "server/ctl/cli/line.h"
#include "server/ctl/client/client.h"
#include "server/system/shell.h"

static void put_option(struct buf *line, const char *option, const char *value)
{
    if (value != NULL) {
        shell_put(line, option);
        shell_put_word(line, span_from_cstr(value));
    }
}

void suggestion_put_connection(struct buf *line, const struct ctl *ctl)
{
    const char *added = client_added_node(ctl->client);
    put_option(line, " --bootstrap", added != NULL ? added : line_value(ctl->line, "bootstrap"));
#define CREDENTIAL(name, value, help) put_option(line, " --" name, line_value(ctl->line, name));
#include "server/ctl/client/credentials.def"
}

/* Words of other tools, and the noun or verb that rosterctl has for each. */
static const char *const synonyms[][2] = {
    {"nodes", "cluster"},  {"info", "status"},        {"ls", "list"},        {"groups", "list"},
    {"topics", "list"},    {"shards", "list"},        {"groups", "group"},   {"show", "describe"},
    {"get", "describe"},   {"lag", "describe"},       {"add", "create"},     {"rm", "delete"},
    {"unpause", "resume"}, {"move", "pin"},           {"health", "doctor"},  {"remove", "delete"},
    {"reset", "seek"},     {"reset-offsets", "seek"}, {"owner", "describe"},
};

enum { SAME_LETTERS = 3, LIST_BYTES = 2048 };

/* 2 if the user's [word] means the first of [words], 1 if it begins like it, or 0. */
static int fits(const char *word, const char *words)
{
    char own[32];
    snprintf(own, sizeof own, "%.*s", (int)strcspn(words, " "), words);
    bool is_meant = strcmp(word, own) == 0;
    for (size_t i = 0; i < sizeof synonyms / sizeof synonyms[0]; i++) {
        is_meant |= strcmp(word, synonyms[i][0]) == 0 && strcmp(own, synonyms[i][1]) == 0;
    }
    return is_meant ? 2 : strncmp(word, own, SAME_LETTERS) == 0;
}

static int score(const struct command *command, const char *first, const char *second)
{
    const char *space = strchr(command->words, ' ');
    /* The commands that control shards and members have the noun "group". */
    bool is_part = strcmp(first, "shard") == 0 || strcmp(first, "member") == 0;
    if (is_part && space != NULL && fits("group", command->words) == 2 &&
        fits(second, space + 1) == 2) {
        return 5; /* more than the noun alone, less than noun and verb */
    }
    if (command->run == doctor_run && fits(second, command->words) == 2) {
        return 5; /* it covers every noun */
    }
    return 2 * fits(first, command->words) + fits(second, command->words) +
           (space == NULL ? 0 : 2 * fits(first, space + 1) + fits(second, space + 1));
}

void suggestion_report(const char *first, const char *second)
{
    char list[LIST_BYTES] = "";
    int best = 1;
    for (const struct command *command = commands_all; command->words != NULL; command++) {
        int own = score(command, first, second);
        if (own >= best) {
            size_t len = own > best ? 0 : strlen(list);
            snprintf(list + len, sizeof list - len, "\n  rosterctl %s%s%s", command->words,
                     command->operands[0] == '\0' ? "" : " ", command->operands);
            best = own;
        }
    }
    ctl_error("unknown command '%s%s%s'; rosterctl help lists all commands%s%s", first,
              second[0] == '\0' ? "" : " ", second, list[0] == '\0' ? "" : "\nDid you mean:", list);
}
