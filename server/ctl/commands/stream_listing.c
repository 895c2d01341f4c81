#include "server/ctl/commands/stream_listing.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "rpc/base/ensure.h"
#include "server/core/state/topic/shard_names.h"
#include "server/ctl/cli/interrupt.h"
#include "server/ctl/cli/time_limit.h"
#include "server/ctl/ctl.h"

enum { PARENTS_MAX = 2 };

static const char separators[] = " \t\r\n";

/* ---- Parsing. The functions that return a bool report an error before they return false. ---- */

static bool check_name(const char *name)
{
    if (!shard_names_is_legal(span_from_cstr(name))) {
        ctl_error(
            "the listing has the invalid shard name '%s'; each line must be NAME [PARENT [PARENT]]",
            name);
        return false;
    }
    return true;
}

static void add_once(json_t *names, const char *name)
{
    for (size_t i = 0; i < json_array_size(names); i++) {
        if (strcmp(json_string_value(json_array_get(names, i)), name) == 0) {
            return;
        }
    }
    json_array_append_new(names, json_string(name));
}

static bool add_line(json_t *listing, char *line)
{
    char *rest;
    const char *name = strtok_r(line, separators, &rest);
    if (name == NULL) {
        return true;
    }
    if (!check_name(name)) {
        return false;
    }
    if (json_object_get(listing, name) == NULL) {
        json_object_set_new(listing, name, json_array());
    }

    json_t *parents = json_object_get(listing, name);
    const char *parent;
    while ((parent = strtok_r(NULL, separators, &rest)) != NULL) {
        if (!check_name(parent)) {
            return false;
        }
        add_once(parents, parent);
        if (json_array_size(parents) > PARENTS_MAX) {
            ctl_error("the listing gives shard %s more than %d parents", name, PARENTS_MAX);
            return false;
        }
    }
    return true;
}

static bool add_lines(json_t *listing, FILE *file)
{
    char *line = NULL;
    size_t capacity = 0;
    bool is_valid = true;
    while (is_valid && getline(&line, &capacity, file) >= 0) {
        is_valid = add_line(listing, line);
    }
    if (is_valid && feof(file) == 0) {
        ctl_error("cannot read the listing: %s", strerror(errno));
        is_valid = false;
    }
    free(line);
    return is_valid;
}

/* ---- The command ---- */

/* With --timeout the command gets its own process group, so that its children can be killed too.
 * Returns 0 or an error number. */
static int spawn(char **argv, const posix_spawn_file_actions_t *actions, pid_t *pid)
{
    if (!time_limit_is_set()) {
        return posix_spawnp(pid, argv[0], actions, NULL, argv, environ);
    }
    posix_spawnattr_t attributes;
    ensure(posix_spawnattr_init(&attributes) == 0);
    ensure(posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP) == 0);
    int error = posix_spawnp(pid, argv[0], actions, &attributes, argv, environ);
    posix_spawnattr_destroy(&attributes);
    if (error == 0) {
        interrupt_set_child_group(*pid);
    }
    return error;
}

/* Returns the command's standard output, or NULL after printing an error. */
static FILE *start_command(char **argv, pid_t *pid)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0) {
        ctl_error("cannot create a pipe: %s", strerror(errno));
        return NULL;
    }
    signal(SIGCHLD, SIG_DFL); /* if our caller ignores it, the exit status would be lost */

    posix_spawn_file_actions_t actions;
    ensure(posix_spawn_file_actions_init(&actions) == 0);
    ensure(posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO) == 0);
    /* libcurl opens sockets without FD_CLOEXEC. */
    ensure(posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1) == 0);
    int error = spawn(argv, &actions, pid);
    posix_spawn_file_actions_destroy(&actions);
    close(ends[1]);
    if (error != 0) {
        ctl_error("cannot run %s: %s", argv[0], strerror(error));
        close(ends[0]);
        return NULL;
    }
    FILE *output = fdopen(ends[0], "r");
    ensure(output != NULL);
    return output;
}

static bool run_command(char **argv, json_t *listing)
{
    pid_t pid;
    FILE *output = start_command(argv, &pid);
    if (output == NULL) {
        return false;
    }
    bool is_valid = add_lines(listing, output);
    fclose(output);

    int status;
    ensure(waitpid(pid, &status, 0) == pid);
    interrupt_set_child_group(0);
    if (!is_valid) {
        return false;
    }
    if (status != 0) {
        ctl_error("%s has failed, so its listing is ignored", argv[0]);
        return false;
    }
    if (json_object_size(listing) == 0) {
        ctl_error("the listing is empty");
        return false;
    }
    return true;
}

/* ---- Sorting ---- */

/* Returns a parent of [name] that is listed but not yet in [sorted], or NULL. */
static json_t *find_unsorted_parent(const json_t *listing, const json_t *sorted, const char *name)
{
    const json_t *parents = json_object_get(listing, name);
    for (size_t i = 0; i < json_array_size(parents); i++) {
        json_t *parent = json_array_get(parents, i);
        bool is_listed = json_object_get(listing, json_string_value(parent)) != NULL;
        if (is_listed && json_object_get(sorted, json_string_value(parent)) == NULL) {
            return parent;
        }
    }
    return NULL;
}

/* A depth-first search. It has its own stack, since a chain of ancestors can be very long. */
static bool add_after_ancestors(const json_t *listing, json_t *sorted, const char *descendant)
{
    json_t *path = json_pack("[s]", descendant);
    while (json_array_size(path) > 0) {
        size_t last = json_array_size(path) - 1;
        const char *name = json_string_value(json_array_get(path, last));
        /* Only a cycle makes a path longer than the listing. */
        if (json_array_size(path) > json_object_size(listing)) {
            ctl_error("the listing makes shard %s its own ancestor", name);
            json_decref(path);
            return false;
        }

        json_t *parent = find_unsorted_parent(listing, sorted, name);
        if (parent != NULL) {
            json_array_append(path, parent);
        } else {
            json_object_set(sorted, name, json_object_get(listing, name));
            json_array_remove(path, last);
        }
    }
    json_decref(path);
    return true;
}

/* An object of jansson keeps its keys in the order of their first insertion. */
static json_t *sort_parents_first(json_t *listing)
{
    json_t *sorted = json_object();
    const char *name;
    json_t *parents;
    json_object_foreach(listing, name, parents)
    {
        if (!add_after_ancestors(listing, sorted, name)) {
            json_decref(sorted);
            return NULL;
        }
    }
    return sorted;
}

json_t *stream_listing_fetch(char **argv)
{
    json_t *listing = json_object();
    json_t *sorted = NULL;
    if (run_command(argv, listing)) {
        sorted = sort_parents_first(listing);
    }
    json_decref(listing);
    return sorted;
}
