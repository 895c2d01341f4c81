// Package testhttp has the HTTP client of the tests, which run without the SDK's retries.
package testhttp

import (
	"io"
	"net/http"
)

// Client avoids a race that those retries otherwise hide. The SDK closes a request's body when the
// response begins, and its WriteTo then fails. If net/http has yet to check that the body has
// ended, it takes this for a failed write, and closes the connection during the response.
type Client struct{}

// Do sends the request with a body that has no WriteTo.
func (Client) Do(request *http.Request) (*http.Response, error) {
	request.Body = struct{ io.ReadCloser }{request.Body}
	return http.DefaultClient.Do(request)
}
