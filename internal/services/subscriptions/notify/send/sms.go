package send

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"

	"github.com/lotuscloud/hcp/internal/text/textfile"
)

// SMSConfig describes the operator's HTTP gateway. URL and Body are templates with {to}, {text} and {id}.
type SMSConfig struct {
	URL         string   // Empty turns SMS off. With {to}, the request is a GET without a body.
	Body        string   // JSON or a form.
	HeadersFile string   // It is read for each message.
	Prefixes    []string // Numbers must start with one of them, if there are any.
}

type sms struct {
	SMSConfig
	poster
}

var phoneNumber = regexp.MustCompile(`^\+[1-9][0-9]{6,14}$`)

func newSMS(c Config, trust *tls.Config) (sms, error) {
	s := sms{SMSConfig: c.SMS, poster: newPoster(c, trust, "the SMS gateway")}
	s.transport.Proxy = http.ProxyFromEnvironment
	if s.isGet() {
		s.Body = ""
	}
	const plusSign = "has a plus sign, which the gateway would read as a space; write %2B for a plus sign and %20 for a space"
	_, query, _ := strings.Cut(s.URL, "?")
	switch both := s.URL + s.Body; {
	case !strings.Contains(both, "{to}") || !strings.Contains(both, "{text}"):
		return s, errors.New("notify.sms.body must contain {to} and {text}; for a GET request, notify.sms.url must contain both")
	case s.isJSON() && !json.Valid([]byte(s.Body)):
		return s, errors.New(`notify.sms.body is not valid JSON; put placeholders inside strings, as in {"to":"{to}","text":"{text}"}`)
	case !s.isJSON() && strings.Contains(s.Body, "=+"):
		return s, errors.New("notify.sms.body " + plusSign)
	case strings.Contains(query, "=+"):
		return s, errors.New("notify.sms.url " + plusSign)
	}
	_, err := s.request(context.Background(), Message{})
	return s, err
}

func (s sms) isGet() bool { return strings.Contains(s.URL, "{to}") }

func (s sms) isJSON() bool { return strings.IndexAny(strings.TrimSpace(s.Body), "{[") == 0 }

func (s sms) Check(target string) error {
	if !phoneNumber.MatchString(target) {
		return invalidTarget("invalid_phone_number", "the target must be a phone number in international format",
			"give a plus sign, the country code and the digits without spaces, such as +12025550123")
	}
	if len(s.Prefixes) > 0 && !slices.ContainsFunc(s.Prefixes, func(prefix string) bool { return strings.HasPrefix(target, prefix) }) {
		return invalidTarget("forbidden_recipient", "the operator does not allow SMS to that number", "use a number that starts with "+strings.Join(s.Prefixes, ", "))
	}
	return nil
}

func (s sms) Send(ctx context.Context, m Message) Result {
	if err := s.Check(m.Target); err != nil {
		return refused(err)
	}
	req, err := s.request(ctx, m)
	if err != nil {
		return Result{Failure: "HCP cannot use the operator's SMS gateway", Err: err}
	}
	var body strings.Builder
	result, err := s.do(req, &body)
	switch {
	case result.Status == http.StatusBadRequest, result.Status == http.StatusUnprocessableEntity: // That is how gateways reject a number.
		result.Permanent = true
		result.Rejection, _ = cut(cmp.Or(body.String(), http.StatusText(result.Status)), maxRejection)
	case result.Failure != "":
		result.Err = errors.Join(errors.New(result.Failure), err)
	}
	return result
}

func (s sms) request(ctx context.Context, m Message) (*http.Request, error) {
	const longest = 160
	text, _ := cut(headline(m), longest)
	fill := func(template string, escape func(string) string) string {
		return strings.NewReplacer("{to}", escape(m.Target), "{text}", escape(text), "{id}", escape(m.ID)).Replace(template)
	}
	method, contentType, escape := http.MethodPost, "application/x-www-form-urlencoded", escapeURL
	if s.isGet() {
		method = http.MethodGet
	} else if s.isJSON() {
		contentType, escape = "application/json", escapeJSON
	}
	req, err := http.NewRequestWithContext(ctx, method, fill(s.URL, escapeURL), strings.NewReader(fill(s.Body, escape)))
	if err != nil || req.URL.Scheme != "https" && req.URL.Scheme != "http" || req.URL.Host == "" || strings.Contains(s.URL, " ") {
		return nil, errors.New("notify.sms.url must be an https:// or http:// URL without spaces") // The cause would show its secrets.
	}
	if !s.isGet() {
		req.Header.Set("Content-Type", contentType)
	}
	if req.URL.User != nil {
		password, _ := req.URL.User.Password()
		req.SetBasicAuth(req.URL.User.Username(), password)
	}
	if err := s.addHeaders(req.Header); err != nil {
		return nil, fmt.Errorf("notify.sms.headers_file: %w", err)
	}
	req.Host = cmp.Or(req.Header.Get("Host"), req.Host) // net/http ignores the header.
	return req, nil
}

func (s sms) addHeaders(header http.Header) error {
	if s.HeadersFile == "" {
		return nil
	}
	text, err := textfile.Read(s.HeadersFile)
	if err != nil {
		return err
	}
	if len(bytes.TrimSpace(text)) == 0 {
		return fmt.Errorf("%s is empty; add a header or remove the setting", s.HeadersFile)
	}
	for i, line := range strings.Split(string(text), "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		name, value, _ := strings.Cut(line, ":")
		if value = strings.TrimSpace(value); value == "" || !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(value) {
			return textfile.Errorf(i+1, `expected a header such as "Authorization: Bearer TOKEN"`)
		}
		header.Set(name, value)
	}
	return nil
}

// escapeURL is safe in a path, a query and a form.
func escapeURL(s string) string { return strings.ReplaceAll(url.QueryEscape(s), "+", "%20") }

func escapeJSON(s string) string {
	quoted, _ := json.Marshal(s) // A string always encodes.
	return string(quoted[1 : len(quoted)-1])
}
