/* Lets a socket's packets leave before ordinary ones, if the host's queue heeds priorities, as
 * pfifo_fast does. The packets bear no mark. A gateway's records are ordinary, and all connections
 * of clients and peers with the node itself are urgent, so that none of these can starve another.
 * To put the records last instead would let any busy program of the host stop them. */
#ifndef SERVER_URGENT_H
#define SERVER_URGENT_H

#include <linux/pkt_sched.h>
#include <sys/socket.h>

/* A failure does no harm. */
static inline void urgent_set(int fd)
{
    setsockopt(fd, SOL_SOCKET, SO_PRIORITY, &(int){TC_PRIO_INTERACTIVE}, sizeof(int));
}

#endif
