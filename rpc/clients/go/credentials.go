package roster

// What a secured cluster asks for stands in the environment, which the keeper inherits. Files are
// read for each request or connection, so they can be renewed while the worker runs.

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"os"
	"strings"
)

func setting(name string) string { return os.Getenv("ROSTER_" + name) }

// urlOf sends credentials in the clear only to a node that is written with http://.
func urlOf(node string) string {
	if strings.Contains(node, "://") {
		return node
	}
	if setting("CA_FILE")+setting("CERT_FILE")+setting("USER")+setting("TOKEN_FILE") != "" {
		return "https://" + node
	}
	return "http://" + node
}

func dialTLS(ctx context.Context, network, address string) (net.Conn, error) {
	config := new(tls.Config)
	if setting("CA_FILE") != "" {
		text, err := os.ReadFile(setting("CA_FILE"))
		if err != nil {
			return nil, err
		}
		config.RootCAs = x509.NewCertPool()
		config.RootCAs.AppendCertsFromPEM(text)
	}
	if cert, key := setting("CERT_FILE"), setting("KEY_FILE"); cert != "" {
		if key == "" {
			key = cert
		}
		own, err := tls.LoadX509KeyPair(cert, key)
		if err != nil {
			return nil, err
		}
		config.Certificates = []tls.Certificate{own}
	}
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: answerTime}, Config: config}
	return dialer.DialContext(ctx, network, address)
}

func secret(name string) (string, error) {
	text, err := os.ReadFile(setting(name))
	line, _, _ := strings.Cut(string(text), "\n")
	return strings.TrimSuffix(line, "\r"), err
}

func logIn(request *http.Request) (err error) {
	word := setting("PASSWORD")
	if setting("TOKEN_FILE") != "" {
		word, err = secret("TOKEN_FILE")
		request.Header.Set("Authorization", "Bearer "+word)
	} else if setting("USER") != "" {
		if setting("PASSWORD_FILE") != "" {
			word, err = secret("PASSWORD_FILE")
		}
		request.SetBasicAuth(setting("USER"), word)
	}
	return err
}
