#include "server/ctl/cli/completion.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/ctl/cli/line.h"
#include "server/ctl/client/client.h"
#include "server/ctl/client/credentials.h"

enum { LOOKUP_TIMEOUT_MS = 2000 };

static bool begins(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static void offer(const char *typed, const char *word, size_t len, const char *help)
{
    bool fits = strlen(typed) <= len && begins(word, typed);
    for (size_t i = 0; i < len; i++) {
        fits &= !iscntrl((unsigned char)word[i]); /* clients choose the names of groups */
    }
    if (fits) {
        printf("%.*s%s%.*s\n", (int)len, word, help[0] == '\0' ? "" : "\t",
               (int)strcspn(help, ".:;"), help);
    }
}

static void offer_commands(const char *typed, int argc, char **argv)
{
    for (const struct command *command = commands_all; command->words != NULL; command++) {
        const char *words = command->words;
        size_t len = strcspn(words, " ");
        if (argc == 0 &&
            (command == commands_all || strncmp(command[-1].words, words, len + 1) != 0)) {
            offer(typed, words, len, words[len] == ' ' ? "" : command->summary);
        } else if (argc == 1 && commands_has_noun(command, argv[0])) {
            offer(typed, words + len + 1, strlen(words + len + 1), command->summary);
        }
    }
}

static void offer_options(const char *typed, const struct command_option *option)
{
    for (char word[64]; option->name != NULL; option++) {
        snprintf(word, sizeof word, "--%s", option->name);
        offer(typed, word, strlen(word), option->help);
    }
}

/* Offers the first page of the cluster's groups or topics. */
static void offer_names(const char *typed, const struct line *line, bool are_groups)
{
    const char *problem;
    struct client *client = client_new(line_apply_connection(line), LOOKUP_TIMEOUT_MS, &problem);
    char *path = client_path(are_groups ? "/v1/groups?prefix=" : "/v1/topics?prefix=", typed, "");
    json_t *page =
        client != NULL && credentials_check() == NULL ? client_probe(client, path) : NULL;
    const json_t *items = json_object_get(page, are_groups ? "groups" : "topics");
    for (size_t i = 0; i < json_array_size(items); i++) {
        const char *name = ctl_text(json_array_get(items, i), are_groups ? "group" : "topic");
        offer(typed, name, strlen(name), "");
    }
    json_decref(page);
    free(path);
    client_free(client);
}

/* [form] begins with a placeholder such as GROUP, or with choices such as on|off. */
static void offer_values(const char *typed, const struct line *line, const char *form)
{
    if (form[0] == '[') {
        form++;
    }
    if (begins(form, "GROUP") || begins(form, "TOPIC")) {
        offer_names(typed, line, form[0] == 'G');
    }
    while (islower((unsigned char)form[0])) {
        size_t len = strcspn(form, "| ");
        offer(typed, form, len, "");
        form += len;
        if (form[0] == '|') {
            form++;
        }
    }
}

void completion_print(int argc, char **argv)
{
    struct line line;
    const char *typed = argv[argc - 1];
    line_parse(&line, argc - 1, argv);
    const struct command *command = line.command;
    if (line.unfinished != NULL) {
        const struct command_option *option = commands_find_option(command, line.unfinished);
        offer_values(typed, &line, option != NULL ? option->value : "");
    } else if (typed[0] == '-') {
        if (command != NULL) {
            offer_options(typed, commands_options(command));
        }
        if (command == NULL || command->run != NULL) {
            offer_options(typed, commands_global_options);
        }
    } else if (command == NULL) {
        offer_commands(typed, line.argc, line.argv);
    } else if (command->run == help_run) {
        offer_commands(typed, line.argc - 1, line.argv + 1);
    } else {
        const char *form = command->operands;
        for (int i = commands_count_words(command); i < line.argc; i++) {
            if (strcmp(form, "[GROUP...]") == 0) {
                break; /* every further operand is a group too */
            }
            form += strcspn(form, " ");
            if (form[0] == ' ') {
                form++;
            }
        }
        offer_values(typed, &line, form);
    }
}

enum ctl_status completion_run(struct ctl *ctl, int argc, char **argv)
{
    static const char *const scripts[][2] = {
#include "server/ctl/completion_scripts.inc"
    };
    (void)ctl;
    (void)argc;
    for (size_t i = 0; i < sizeof scripts / sizeof scripts[0]; i++) {
        if (strcmp(argv[0], scripts[i][0]) == 0) {
            fputs(scripts[i][1], stdout);
            return CTL_OK;
        }
    }
    ctl_error("the shell must be bash, zsh or fish, not %s", argv[0]);
    return CTL_USAGE;
}
