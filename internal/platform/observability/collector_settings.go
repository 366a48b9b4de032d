package observability

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// The exporter's variables have two prefixes. A variable for traces overrides the general one.
const (
	generalPrefix = "OTEL_EXPORTER_OTLP_"
	tracesPrefix  = "OTEL_EXPORTER_OTLP_TRACES_"
)

// The defaults of the OpenTelemetry specification.
const (
	defaultCollector = "http://localhost:4318/v1/traces"
	defaultTimeout   = 10 * time.Second
)

// collectorSettings says how to reach an OTLP/HTTP collector.
type collectorSettings struct {
	url     string
	headers http.Header
	useJSON bool
	useGzip bool
	timeout time.Duration // for each attempt; 0 is unlimited
	tls     *tls.Config   // nil if no certificate is configured
}

// collector returns the settings of the OTLP exporter, or nil if no collector is configured.
func (e environment) collector() (*collectorSettings, error) {
	isDisabled := e.choice("OTEL_SDK_DISABLED", "true", "false") == "true"
	exporter := e.choice("OTEL_TRACES_EXPORTER", "otlp", "none")
	if isDisabled || exporter == "none" || e.text(e.otlp("ENDPOINT")) == "" && exporter == "" {
		return nil, nil
	}
	protocol := e.choice(e.otlp("PROTOCOL"), "http/protobuf", "http/json", "grpc")
	if protocol == "grpc" {
		return nil, hcp.Errorf(hcp.CodeInvalidRequest, "trace_protocol", "hcpd exports traces over http/protobuf or http/json, not grpc").
			WithHint("use the collector's HTTP port (usually 4318) and unset " + e.otlp("PROTOCOL"))
	}
	settings := &collectorSettings{
		url:     e.endpoint(),
		headers: e.headers(),
		useJSON: protocol == "http/json",
		useGzip: e.choice(e.otlp("COMPRESSION"), "gzip", "none") == "gzip",
		timeout: e.timeout(),
		tls:     e.certificates(),
	}
	if settings.url == "" {
		return nil, nil
	}
	return settings, nil
}

// endpoint returns the URL that receives traces, or "" if the configured one is invalid.
func (e environment) endpoint() string {
	name := e.otlp("ENDPOINT")
	if e.text(name) == "" {
		return defaultCollector
	}
	given, err := url.Parse(e.text(name))
	if err != nil || given.Host == "" || given.Scheme != "http" && given.Scheme != "https" {
		e.ignore(name, "a URL such as http://collector:4318; no traces are sent")
		return ""
	}
	if given.User != nil {
		e.ignore(name, "a URL without credentials, which are not sent; put them in OTEL_EXPORTER_OTLP_HEADERS")
	}
	target := url.URL{Scheme: given.Scheme, Host: given.Host, Path: given.Path}
	if !strings.HasPrefix(name, tracesPrefix) {
		target.Path = path.Join(given.Path, "/v1/traces")
	}
	switch insecure := e.enum(e.otlp("INSECURE")); {
	case insecure == "true":
		target.Scheme = "http"
	case insecure != "":
		target.Scheme = "https"
	}
	return target.String()
}

func (e environment) headers() http.Header {
	name, headers := e.otlp("HEADERS"), http.Header{}
	if e.text(name) == "" {
		return headers
	}
	for pair := range strings.SplitSeq(e.text(name), ",") {
		key, encoded, isPair := strings.Cut(pair, "=")
		key = strings.TrimSpace(key)
		value, err := url.PathUnescape(encoded)
		if !isPair || err != nil || !httpguts.ValidHeaderFieldName(key) {
			e.ignore(name, "comma-separated name=value pairs with percent-encoded values")
			continue
		}
		headers.Set(key, strings.TrimSpace(value))
	}
	return headers
}

func (e environment) timeout() time.Duration {
	for _, name := range []string{tracesPrefix + "TIMEOUT", generalPrefix + "TIMEOUT"} {
		if e.text(name) == "" {
			continue
		}
		if n, err := strconv.Atoi(e.text(name)); err == nil && n >= 0 {
			return time.Duration(n) * time.Millisecond
		}
		e.ignore(name, "a number of milliseconds")
	}
	return defaultTimeout
}

// certificates returns the TLS configuration, or nil if no valid certificate is configured.
func (e environment) certificates() *tls.Config {
	config := &tls.Config{}
	for _, prefix := range []string{generalPrefix, tracesPrefix} {
		if roots := e.rootCertificates(prefix + "CERTIFICATE"); roots != nil {
			config.RootCAs = roots
		}
		if pair := e.clientCertificate(prefix+"CLIENT_CERTIFICATE", prefix+"CLIENT_KEY"); pair != nil {
			config.Certificates = []tls.Certificate{*pair}
		}
	}
	if config.RootCAs == nil && config.Certificates == nil {
		return nil
	}
	return config
}

const expectPEM = "the path of a PEM file"

func (e environment) rootCertificates(name string) *x509.CertPool {
	if e.text(name) == "" {
		return nil
	}
	content, ok := e.file(name, expectPEM)
	if !ok {
		return nil
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(content) {
		e.ignore(name, expectPEM)
		return nil
	}
	return roots
}

func (e environment) clientCertificate(certName, keyName string) *tls.Certificate {
	const expectMatch = expectPEM + " that matches the client key"
	if e.text(certName) == "" || e.text(keyName) == "" {
		return nil
	}
	cert, hasCert := e.file(certName, expectMatch)
	key, hasKey := e.file(keyName, expectPEM)
	if !hasCert || !hasKey {
		return nil
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		e.ignore(certName, expectMatch)
		return nil
	}
	return &pair
}

// file reads the file that a variable names. The warning omits the path, which may be a key that was pasted by mistake.
func (e environment) file(name, expected string) (content []byte, ok bool) {
	content, err := os.ReadFile(e.text(name))
	if err == nil {
		return content, true
	}
	if unreadable, isPath := errors.AsType[*fs.PathError](err); isPath {
		expected += "; " + unreadable.Err.Error()
	}
	e.ignore(name, expected)
	return nil, false
}
