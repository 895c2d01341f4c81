/* The data directory. The node creates it if necessary and locks it for one process. The file
 * format names the version of the layout and the node that owns the directory.
 *
 *   lock    locked with flock() while the node runs
 *   format  "roster-data 1", then the lines cluster.id=... and node.id=...
 *   raft/   belongs to the replicated log (raftlog.h)
 *   jwks-HASH  the saved keys of tokens (auth/jwks_fetcher.h)
 *   former-ID/  the data directory of the cluster before a restore; the node never reads it
 *
 * The version is the cluster's feature level, so a build that is too old does not start. */
#ifndef SERVER_DATADIR_H
#define SERVER_DATADIR_H

#include <stddef.h>
#include <stdint.h>

#include "server/system/start_result.h"

enum { DATADIR_PATH_BYTES = 1024 };

struct datadir {
    int lock_fd;
    const char *path; /* these three as given to datadir_open() */
    const char *cluster_id;
    uint64_t node_id;
    int32_t feature_level;
    char raft[DATADIR_PATH_BYTES]; /* path of the directory raft/ */
};

/* Opens the directory. If that fails, [message] says what is wrong, where, and what to do. For a
 * damaged directory it recommends [remedy]. START_MISMATCH: the directory belongs to another node
 * or cluster, or a newer build has written it. */
enum start_result datadir_open(struct datadir *datadir,
                               const char *path,
                               const char *cluster_id,
                               uint64_t node_id,
                               const char *remedy,
                               char *message,
                               size_t message_len);
/* Whether datadir_open() would accept this directory or could make it, as far as this user can see.
 * Changes nothing, and another process may use the directory. */
bool datadir_check(const char *path,
                   const char *cluster_id,
                   uint64_t node_id,
                   const char *remedy,
                   char *message,
                   size_t message_len);
/* Opens the directory of a stopped node, whichever it is, only for reading. The node cannot start
 * until datadir_close(). Writes the id of its cluster to [cluster_id]. Errors as above. */
bool datadir_open_stopped(struct datadir *datadir,
                          const char *path,
                          char *cluster_id,
                          size_t cluster_id_size,
                          char *message,
                          size_t message_len);
/* Records a higher feature level in the "format" file. */
bool datadir_set_feature_level(struct datadir *datadir,
                               int32_t feature_level,
                               char *message,
                               size_t message_len);
/* Reads the id of the cluster that a directory belongs to. False: it names none. */
bool datadir_owner(const char *path, char *cluster_id, size_t size);
/* Moves the log to former-ID/ and assigns the directory to [cluster_id]. Safe to retry after a
 * crash or an error. */
bool datadir_archive(const struct datadir *datadir,
                     const char *cluster_id,
                     char *message,
                     size_t message_len);
void datadir_close(struct datadir *datadir);

#endif
