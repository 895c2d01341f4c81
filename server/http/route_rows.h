/* Makes a struct route of each row of a routes.def. Only the file with a port's table includes
 * this.
 *
 *   PROBE(path, show)                     GET; any node answers anybody
 *   LOCAL(path, show)                     GET; any node answers
 *   READ(path, parameters, show)          GET; the leader answers, other nodes redirect to it
 *   ASK(path, parameters, begin, show)    the same, with a call to the coordinator in begin()
 *   UPLOAD(method, path, begin, show)     the body is a file for the node that is asked
 *   WRITE(method, path, begin, show)      the leader makes a change
 *   ROUTE(method, path, kind, parameters, begin, show)    any other route */
#ifndef SERVER_HTTP_ROUTE_ROWS_H
#define SERVER_HTTP_ROUTE_ROWS_H

#include "server/http/route.h"

#define ROUTE(...) {__VA_ARGS__},
#define PROBE(path, show) ROUTE("GET", path, ROUTE_PROBE, "", NULL, show)
#define LOCAL(path, show) ROUTE("GET", path, ROUTE_LOCAL, "", NULL, show)
#define READ(path, query, show) ROUTE("GET", path, ROUTE_READ, query, NULL, show)
#define ASK(path, query, begin, show) ROUTE("GET", path, ROUTE_READ, query, begin, show)
#define WRITE(method, path, begin, show) ROUTE(method, path, ROUTE_WRITE, "", begin, show)
#define UPLOAD(method, path, begin, show) ROUTE(method, path, ROUTE_UPLOAD, "", begin, show)

#endif
