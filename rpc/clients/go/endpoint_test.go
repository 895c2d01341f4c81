package roster

import (
	"context"
	"io"
	"net"
	"net/http"
	"testing"
	"time"
)

func TestAWatchMovesPastTheSilentAndTheStaleAddressOfAName(t *testing.T) {
	port := "0"
	for host, handler := range map[string]http.HandlerFunc{
		"127.0.0.2": func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
		"127.0.0.3": func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(503) },
		"127.0.0.4": func(w http.ResponseWriter, _ *http.Request) {
			io.WriteString(w, `{"version": 1, "owners": {}}`)
		},
	} {
		listener, err := net.Listen("tcp", host+":"+port)
		if err != nil {
			t.Fatal(err)
		}
		defer listener.Close()
		_, port, _ = net.SplitHostPort(listener.Addr().String())
		go http.Serve(listener, handler)
	}
	defer func() { lookupHost = net.DefaultResolver.LookupHost }()
	lookupHost = func(context.Context, string) ([]string, error) {
		return []string{"127.0.0.2", "127.0.0.4", "127.0.0.3"}, nil
	}
	ctx, stop := context.WithTimeout(context.Background(), 2*time.Minute)
	defer stop()
	err := clientOf("roster:"+port).Watch(ctx, "crew", func(map[string]Owner) { stop() })
	if err != context.Canceled {
		t.Error(err)
	}
}
