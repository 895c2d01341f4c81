/* The status of this node's backups, for metrics, the admin port and the shutdown. */
#ifndef SERVER_BACKUP_BACKUP_STATUS_H
#define SERVER_BACKUP_BACKUP_STATUS_H

#include <stdint.h>

struct backup_status {
    int64_t last_ms;     /* wall clock of the newest one in backup.dir; 0: there is none */
    uint64_t bytes;      /* of the last one that this process has written there */
    uint64_t failures;   /* of such writes */
    struct alarm *alarm; /* closing it stops scheduled backups; NULL: none */
    bool is_in_transit;  /* the admin port makes, sends or receives one */
};

#endif
