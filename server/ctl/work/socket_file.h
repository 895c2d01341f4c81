/* A listening Unix socket with a secret path:
 *
 *     /tmp/roster-socket-Ab3xYz/0123456789abcdef0123456789abcdef
 *
 * It is a file, because Java cannot reach an abstract socket. Any user who knows the path may
 * connect, since a command may switch to another user. But no other user can list the folder.
 *
 * The folder is in the first of $TMPDIR, /tmp and /dev/shm that can hold it. Containers with a
 * read-only root have the last. It is locked while in use, and a later socket removes those that a
 * crash has left. */
#ifndef SERVER_CTL_WORK_SOCKET_FILE_H
#define SERVER_CTL_WORK_SOCKET_FILE_H

#include <stddef.h>

/* With its zero byte. Some runtimes take a few bytes less than the kernel's 108. */
constexpr size_t SOCKET_FILE_PATH_BYTES = 104;

struct socket_file {
    char path[SOCKET_FILE_PATH_BYTES];
    char folder[SOCKET_FILE_PATH_BYTES];
    int folder_fd; /* holds the lock */
};

/* Returns the listening descriptor, which the caller closes, or the last place's negative errno. */
int socket_file_open(struct socket_file *file);

/* Removes the file and its folder. */
void socket_file_close(struct socket_file *file);

#endif
