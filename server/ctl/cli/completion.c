#include "server/ctl/cli/completion.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/base/utf8.h"
#include "server/ctl/cli/line.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/client/client.h"
#include "server/ctl/client/credentials.h"

enum { LOOKUP_TIMEOUT_MS = 2000 };

static bool begins(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* Prints the first [len] bytes of [word] if they complete [typed], with the first clause of [help].
 */
static void offer(const char *typed, const char *word, size_t len, const char *help)
{
    bool fits = strlen(typed) <= len && begins(word, typed);
    /* With escapes, it would be another name. */
    if (!fits || !utf8_is_printable(span_of(word, len))) {
        return;
    }
    if (help[0] == '\0') {
        terminal_print("%.*s\n", (int)len, word);
    } else {
        terminal_print("%.*s\t%.*s\n", (int)len, word, (int)strcspn(help, ".:;"), help);
    }
}

static void offer_commands(const char *typed, int argc, char **argv)
{
    for (const struct command *command = commands_all; command->words != NULL; command++) {
        const char *words = command->words;
        size_t len = strcspn(words, " ");
        /* Rows with the same first word are adjacent, and that word is offered only once. */
        bool is_new_word =
            command == commands_all || strncmp(command[-1].words, words, len + 1) != 0;
        if (argc == 0 && is_new_word) {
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

/* Offers the first page of the list [items], "groups" or "topics". [member] has an item's name. */
static void offer_names(const char *typed,
                        const struct line *line,
                        const char *items,
                        const char *member)
{
    const char *problem;
    const char *nodes = line_apply_connection(line);
    struct client *client = client_new(nodes, LOOKUP_TIMEOUT_MS, &problem);
    if (client == NULL) {
        return;
    }
    if (credentials_check() != NULL) {
        client_free(client);
        return;
    }

    char route[32];
    snprintf(route, sizeof route, "/v1/%s?prefix=", items);
    char *path = client_path(route, typed, "");
    json_t *page = client_probe(client, path);
    const json_t *list = json_object_get(page, items);
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *name = ctl_text(json_array_get(list, i), member);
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
    if (begins(form, "GROUP")) {
        offer_names(typed, line, "groups", "group");
    } else if (begins(form, "TOPIC")) {
        offer_names(typed, line, "topics", "topic");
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

/* Returns the command's usage from the first operand on that [line] does not have yet. */
static const char *next_operand(const struct line *line)
{
    const char *form = line->command->operands;
    for (int i = commands_count_words(line->command); i < line->argc; i++) {
        if (strcmp(form, "[GROUP...]") == 0 || strcmp(form, "GROUP...") == 0) {
            break; /* every further operand is a group too */
        }
        form += strcspn(form, " ");
        if (form[0] == ' ') {
            form++;
        }
    }
    return form;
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
        offer_values(typed, &line, next_operand(&line));
    }
}

/* For ccache, this names __TIME__: see admin/web_files.c. */
static const uint8_t bash_script[] = {
#embed "../shells/rosterctl"
};
static const uint8_t zsh_script[] = {
#embed "../shells/_rosterctl"
};
static const uint8_t fish_script[] = {
#embed "../shells/rosterctl.fish"
};

enum ctl_status completion_run(struct ctl *ctl, int argc, char **argv)
{
    const struct {
        const char *shell;
        struct span text;
    } scripts[] = {
        {"bash", span_of(bash_script, sizeof bash_script)},
        {"zsh", span_of(zsh_script, sizeof zsh_script)},
        {"fish", span_of(fish_script, sizeof fish_script)},
    };
    (void)ctl;
    (void)argc;
    for (size_t i = 0; i < sizeof scripts / sizeof scripts[0]; i++) {
        if (strcmp(argv[0], scripts[i].shell) == 0) {
            terminal_print_document(stdout, scripts[i].text);
            return CTL_OK;
        }
    }
    ctl_error("the shell must be bash, zsh or fish, not %s", argv[0]);
    return CTL_USAGE;
}
