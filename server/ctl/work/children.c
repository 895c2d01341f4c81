#include "server/ctl/work/children.h"

#include <dirent.h>
#include <fcntl.h>
#include <glob.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "rpc/base/buf.h"
#include "rpc/base/minmax.h"

/* The parent in /proc/<pid>/stat: "pid (name) state parent ...", where a name may hold anything. */
static pid_t parent_of(const char *pid_text)
{
    char path[32];
    char line[512];
    snprintf(path, sizeof path, "/proc/%.12s/stat", pid_text);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return -1;
    }
    ssize_t n = read(fd, line, sizeof line - 1);
    close(fd);
    line[max(n, 0)] = '\0';
    const char *name_end = strrchr(line, ')');
    if (name_end == NULL || strlen(name_end) <= strlen(") S ")) {
        return -1;
    }
    return (pid_t)strtol(name_end + strlen(") S "), NULL, 10);
}

/* Appends the children of all threads of [parent] to an array of pid_t (proc_tid_children(5)). */
static void list_children(pid_t parent, struct buf *pids)
{
    char pattern[48];
    glob_t threads = {0};
    snprintf(pattern, sizeof pattern, "/proc/%d/task/*/children", (int)parent);
    glob(pattern, GLOB_NOSORT, NULL, &threads);
    for (size_t i = 0; i < threads.gl_pathc; i++) {
        FILE *file = fopen(threads.gl_pathv[i], "re");
        if (file != NULL) {
            pid_t pid;
            while (fscanf(file, "%d", &pid) == 1) {
                if (pid <= 0) {
                    break;
                }
                buf_append(pids, &pid, sizeof pid);
            }
            fclose(file);
        }
    }
    globfree(&threads);
}

void children_signal_tree(int signal, pid_t spared_group)
{
    struct buf pids = BUF_EMPTY;
    pid_t pid;
    list_children(getpid(), &pids);
    /* The array grows during the loop, which thus visits the whole tree, breadth first. */
    for (size_t at = 0; at < pids.len; at += sizeof pid) {
        memcpy(&pid, pids.data + at, sizeof pid);
        list_children(pid, &pids); /* first, because its exit would reparent them */
        if (spared_group == 0 || getpgid(pid) != spared_group) {
            kill(pid, signal);
            if (signal != SIGSTOP) {
                kill(pid, SIGCONT);
            }
        }
    }
    buf_close(&pids);
}

size_t children_kill(bool (*is_spared)(void *ctx, pid_t pid), void *ctx)
{
    size_t found = 0;
    pid_t self = getpid();
    DIR *proc = opendir("/proc");
    if (proc == NULL) {
        return 0;
    }

    const struct dirent *entry;
    while ((entry = readdir(proc)) != NULL) {
        pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);
        if (pid <= 0 || parent_of(entry->d_name) != self) {
            continue;
        }
        if (is_spared != NULL && is_spared(ctx, pid)) {
            continue;
        }
        found++;
        kill(pid, SIGKILL);
        if (is_spared != NULL) {
            waitpid(pid, NULL, WNOHANG);
        }
    }
    closedir(proc);
    return found;
}
