/* Ends a request. The handler of conns_events.request calls exactly one of conn_response(),
 * conn_respond_later() and conn_response_reject() for each request.
 *
 * Responses leave in the order of the requests, whichever is ready first. All responses of an
 * iteration leave in one write per socket. If the connection is gone, the handler must still
 * respond, since that frees the request's memory. */
#ifndef SERVER_CONN_RESPONSE_H
#define SERVER_CONN_RESPONSE_H

#include "server/net/conn_state.h"

/* Encodes a response that may be large. The next two functions then send these bytes. */
void conn_response_encode(struct conn_request *request, const void *response, struct yield *yield);
/* Sends a response. [response] is the struct <api>_response of request->api, encoded in version
 * req.api_version. Afterwards neither the request nor its arena may be used. */
void conn_response(struct conn_request *request, const void *response);
/* The same for a response that is encoded already, with its prefix. Takes the buffer. The request
 * may be of an API that rpc/ does not know. The response is not counted. */
void conn_response_frame(struct conn_request *request, struct buf *frame);
/* Counts a response by its error. An unknown code counts as UNKNOWN_SERVER_ERROR. */
static inline void conn_response_count(struct conns *conns, const struct api *api, int16_t error)
{
    unsigned row = (unsigned)(error - KAFKA_UNKNOWN_SERVER_ERROR);
    conns->responses[api->row].by_error[row < KAFKA_ERRORS ? row : 0]++;
}
/* Sends a response after [hold_ms]. It leaves earlier if another request waits behind it on the
 * connection. */
void conn_respond_later(struct conn_request *request, const void *response, int32_t hold_ms);
/* Gives the request no response. The connection is closed after the responses to earlier requests
 * have left. */
void conn_response_reject(struct conn_request *request);

/* ---- For this folder ---- */

/* Responses to thousands of rejected commits may wait behind one commit that is being replicated.
 * They are then sent in batches, each of which counts as one request of the loop budget. */
enum { CONN_RESPONSE_BATCH = 8 };
bool conn_response_is_due(const struct conn *conn);
void conn_response_send_due(struct conn *conn);
/* Sends a held response now. */
void conn_response_release(struct conn_request *request);
/* Whether the first outstanding request was rejected. It is then time for conn_end(). */
bool conn_response_is_rejected(const struct conn *conn);
#endif
