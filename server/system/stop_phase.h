/* The phases of a graceful shutdown, in order. server/shutdown.c runs them. */
#ifndef SERVER_SYSTEM_STOP_PHASE_H
#define SERVER_SYSTEM_STOP_PHASE_H

enum stop_phase {
    STOP_RUNNING,
    STOP_TRANSFERRING,  /* leadership is being transferred */
    STOP_DRAINING,      /* requests with a proposal in flight complete */
    STOP_LINGERING,     /* clients can still discover the new leader */
    STOP_DISCONNECTING, /* connections that no member of a group uses are closed */
    STOP_FLUSHING,      /* the other connections are closed after their responses have left */
    STOP_CLOSING        /* the log is closed, then the loop ends */
};

#endif
