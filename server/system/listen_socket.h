/* The system calls for a listening TCP socket. The simulation replaces this module. */
#ifndef SERVER_SYSTEM_LISTEN_SOCKET_H
#define SERVER_SYSTEM_LISTEN_SOCKET_H

#include <stddef.h>
#include <sys/socket.h>

/* Returns a non-blocking descriptor, or -1 with errno set. Connections inherit TCP_NODELAY. */
int listen_socket_at(const struct sockaddr *address, int backlog);
/* Returns the non-blocking descriptor of the next connection, or -1 with errno set. */
int listen_socket_accept(int fd, struct sockaddr_storage *from);
/* The number of connections that wait to be accepted, or 0 if it is unknown. */
size_t listen_socket_backlog(int fd);
/* Resets the connections that wait to be accepted, and listens again. Needs no free descriptor.
 * The socket must have been bound to a port other than 0, or it gets another. If it cannot listen
 * again, accepts fail until a later call succeeds. */
void listen_socket_reset_backlog(int fd, int backlog);
/* Closes a descriptor that this module has returned. */
void listen_socket_close(int fd);

#endif
