#include "server/ctl/cli/suggestion.h"

#include <stdio.h>
#include <string.h>

#include "rpc/base/minmax.h"
#include "rpc/base/shell.h"
#include "server/ctl/cli/line.h"
#include "server/ctl/client/client.h"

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
static const struct {
    const char *theirs;
    const char *ours;
} synonyms[] = {
    {"nodes", "cluster"},  {"info", "status"},        {"ls", "list"},        {"groups", "list"},
    {"topics", "list"},    {"shards", "list"},        {"groups", "group"},   {"show", "describe"},
    {"get", "describe"},   {"lag", "describe"},       {"add", "create"},     {"rm", "delete"},
    {"unpause", "resume"}, {"move", "pin"},           {"health", "doctor"},  {"remove", "delete"},
    {"reset", "seek"},     {"reset-offsets", "seek"}, {"owner", "describe"},
};

enum { SAME_LETTERS = 3 };

/* Scores. The user's first word counts twice. */
enum {
    UNRELATED = 0,
    BEGINS_ALIKE = 1,
    MEANT = 2,                  /* the same word, or a synonym */
    MEANT_UNDER_OTHER_NOUN = 5, /* more than the noun alone, less than noun and verb */
};

/* Scores the user's [word] against the first of [words]. */
static int fits(const char *word, const char *words)
{
    char own[32];
    snprintf(own, sizeof own, "%.*s", (int)strcspn(words, " "), words);
    bool is_meant = strcmp(word, own) == 0;
    for (size_t i = 0; i < sizeof synonyms / sizeof synonyms[0]; i++) {
        is_meant |= strcmp(word, synonyms[i].theirs) == 0 && strcmp(own, synonyms[i].ours) == 0;
    }
    if (is_meant) {
        return MEANT;
    }
    return strncmp(word, own, SAME_LETTERS) == 0 ? BEGINS_ALIKE : UNRELATED;
}

static int score(const struct command *command, const char *first, const char *second)
{
    /* The doctor covers every noun. */
    if (command->run == doctor_run && fits(second, command->words) == MEANT) {
        return MEANT_UNDER_OTHER_NOUN;
    }
    int noun_score = 2 * fits(first, command->words) + fits(second, command->words);
    const char *space = strchr(command->words, ' ');
    if (space == NULL) {
        return noun_score;
    }

    /* The commands that control shards and members have the noun "group". */
    const char *verb = space + 1;
    bool names_part_of_group = strcmp(first, "shard") == 0 || strcmp(first, "member") == 0;
    bool is_verb_of_group = commands_has_noun(command, "group") && fits(second, verb) == MEANT;
    if (names_part_of_group && is_verb_of_group) {
        return MEANT_UNDER_OTHER_NOUN;
    }
    return noun_score + 2 * fits(first, verb) + fits(second, verb);
}

void suggestion_report(const char *first, const char *second)
{
    const char *space = second[0] == '\0' ? "" : " ";
    ctl_error("unknown command '%s%s%s'; rosterctl help lists all commands", first, space, second);

    int best = UNRELATED;
    for (const struct command *command = commands_all; command->words != NULL; command++) {
        best = max(best, score(command, first, second));
    }
    if (best == UNRELATED) {
        return;
    }
    ctl_error_continue("Did you mean:");
    for (const struct command *command = commands_all; command->words != NULL; command++) {
        if (score(command, first, second) == best) {
            ctl_error_continue("  rosterctl %s%s%s", command->words,
                               command->operands[0] == '\0' ? "" : " ", command->operands);
        }
    }
}
