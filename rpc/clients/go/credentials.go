package roster

// The environment names the credentials. Files are read for each use, so they can be renewed.

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"log"
	"net"
	"net/http"
	"os"
	"strings"
)

var transport = http.Transport{DialTLSContext: dialTLS}

func urlOf(node string) string {
	if strings.Contains(node, "://") {
		return node
	} else if setting("CA_FILE")+setting("CERT_FILE")+setting("USER")+setting("TOKEN_FILE") == "" {
		return "http://" + node
	}
	return "https://" + node
}

func logIn(request *http.Request) {
	if setting("TOKEN_FILE") != "" {
		request.Header.Set("Authorization", "Bearer "+secret("TOKEN"))
	} else if setting("USER") != "" {
		request.SetBasicAuth(setting("USER"), secret("PASSWORD"))
	}
}

func dialTLS(ctx context.Context, network, address string) (net.Conn, error) {
	config := new(tls.Config)
	if setting("CA_FILE") != "" {
		config.RootCAs = x509.NewCertPool()
		config.RootCAs.AppendCertsFromPEM([]byte(file("CA_FILE")))
	}
	if setting("CERT_FILE") != "" {
		pem := []byte(file("KEY_FILE") + "\n" + file("CERT_FILE"))
		own, err := tls.X509KeyPair(pem, pem)
		if err != nil {
			return nil, err
		}
		config.Certificates = []tls.Certificate{own}
	}
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: answerTime}, Config: config}
	return dialer.DialContext(ctx, network, address)
}

func setting(name string) string { return os.Getenv("ROSTER_" + name) }

func file(name string) string {
	text, err := os.ReadFile(setting(name))
	if err != nil && setting(name) != "" {
		log.Print("roster: ", err)
	}
	return string(text)
}

func secret(name string) string {
	if setting(name+"_FILE") == "" {
		return setting(name)
	}
	return strings.TrimSuffix(strings.Split(file(name+"_FILE"), "\n")[0], "\r")
}
