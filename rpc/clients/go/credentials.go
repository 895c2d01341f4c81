package roster

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
)

var errCredentials = errors.New("unreadable credentials")

// Credentials authenticate a client, and imply https. Empty fields default to ROSTER_TOKEN_FILE,
// ROSTER_USER and so on. Files are read for each use, so they can be renewed.
type Credentials struct {
	// TokenProvider returns a bearer token. It is called for each request, and should cache. While
	// a call is slow, requests use the previous token. It takes precedence over Token, TokenFile
	// and User, in that order.
	TokenProvider func(context.Context) (string, error)

	// Token is a bearer token. TokenFile has one in its first line.
	Token, TokenFile string

	// User logs in with Password, or with the first line of PasswordFile.
	User, Password, PasswordFile string

	// These are PEM files: the trusted authorities, and the client's own certificate and key.
	// The key may be in CertFile.
	CAFile, CertFile, KeyFile string
}

func (c *Credentials) variables() map[string]*string {
	return map[string]*string{
		"ROSTER_TOKEN_FILE":    &c.TokenFile,
		"ROSTER_USER":          &c.User,
		"ROSTER_PASSWORD":      &c.Password,
		"ROSTER_PASSWORD_FILE": &c.PasswordFile,
		"ROSTER_CA_FILE":       &c.CAFile,
		"ROSTER_CERT_FILE":     &c.CertFile,
		"ROSTER_KEY_FILE":      &c.KeyFile,
	}
}

func (c *Credentials) setDefaults() {
	// A variable is ignored if it would override, or not match, this argument.
	conflicts := map[*string]string{
		&c.TokenFile:    c.User,
		&c.PasswordFile: c.Password,
		&c.KeyFile:      c.CertFile,
	}
	for name, field := range c.variables() {
		if *field == "" && conflicts[field] == "" {
			*field = os.Getenv(name)
		}
	}
	if c.KeyFile == "" {
		c.KeyFile = c.CertFile
	}
}

func (c *Credentials) areGiven() bool {
	return c.TokenProvider != nil || c.Token+c.TokenFile+c.User+c.CAFile+c.CertFile != ""
}

// authorize sets the Authorization header.
func (c *Credentials) authorize(request *http.Request, token string) (err error) {
	secret := c.Password
	switch {
	case token != "" || c.TokenProvider != nil:
		request.Header.Set("Authorization", "Bearer "+token)
	case c.TokenFile != "":
		secret, err = firstLine(c.TokenFile)
		request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(secret))
	case c.User != "":
		if c.PasswordFile != "" {
			secret, err = firstLine(c.PasswordFile)
		}
		request.SetBasicAuth(c.User, secret)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errCredentials, err)
	}
	return nil
}

func firstLine(path string) (string, error) {
	text, err := os.ReadFile(path)
	line, _, _ := strings.Cut(string(text), "\n")
	return strings.TrimSuffix(line, "\r"), err
}

func (c *Credentials) tlsConfig() (*tls.Config, error) {
	config := new(tls.Config)
	if c.CAFile != "" {
		pem, err := os.ReadFile(c.CAFile)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", errCredentials, err)
		}
		config.RootCAs = x509.NewCertPool()
		config.RootCAs.AppendCertsFromPEM(pem)
	}
	if c.CertFile != "" {
		own, err := tls.LoadX509KeyPair(c.CertFile, c.KeyFile)
		if err != nil {
			return nil, fmt.Errorf("%w: %s: %w", errCredentials, c.CertFile, err)
		}
		config.Certificates = []tls.Certificate{own}
	}
	return config, nil
}
