package send

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/subscriptions/notify/smtptest"
)

// startSMTP returns settings that match a new server, and a function that returns its next message.
func startSMTP(t *testing.T, tls, mechanism string) (Config, func() smtptest.Mail) {
	t.Helper()
	server := smtptest.Start(t, tls, mechanism)
	c := Config{CAFile: server.CAFile, Email: EmailConfig{Server: server.Address, TLS: tls, From: `"HCP, the cloud" <hcp@example.com>`}}
	if mechanism != "" {
		c.Email.User, c.Email.PasswordFile = smtptest.User, writeFile(t, "\ufeff"+smtptest.Password+" \r\n  \r\n")
	}
	return c, server.Next
}

func TestEmailArrivesWithEachKindOfTLSAndLogin(t *testing.T) {
	for _, c := range [][2]string{{"starttls", "PLAIN"}, {"starttls", "LOGIN"}, {"implicit", ""}, {"none", ""}} {
		config, next := startSMTP(t, c[0], c[1])
		if result := sender(t, ChannelEmail, config).Send(t.Context(), message("oncall+hcp@example.org", "web-1")); result != (Result{Status: 250}) {
			t.Fatalf("%v: result = %+v", c, result)
		}
		m := next()
		if m.TLS != (c[0] != "none") || m.Helo != "example.com" || m.From != "hcp@example.com" || !slices.Equal(m.To, []string{"oncall+hcp@example.org"}) ||
			!slices.Contains(m.Headers, [2]string{"Subject", "[HCP demo] vm.stopped: web-1"}) || !strings.Contains(m.Body, "State:     stopped") {
			t.Errorf("%v: received %+v", c, m)
		}
	}
}

func TestUsersTextCannotAddAMailHeader(t *testing.T) {
	config, next := startSMTP(t, "starttls", "")
	s := sender(t, ChannelEmail, config)
	for _, name := range []string{"a\r\nBcc: other@example.org", "a\n\nb\r\n.\r\nRCPT TO:<other@example.org>", "=?utf-8?q?a=0D=0ABcc:_b?=",
		"ü\u2028Bcc: b", strings.Repeat("😀", 150)} {
		if result := s.Send(t.Context(), message("oncall@example.org", name)); result.Failure != "" {
			t.Fatalf("%q: result = %+v", name, result)
		}
		m := next()
		var names []string
		for _, header := range m.Headers {
			names = append(names, header[0])
		}
		if got := strings.Join(names, " "); got != "From To Subject Date Message-ID Auto-Submitted MIME-Version Content-Type Content-Transfer-Encoding" {
			t.Fatalf("%q: headers = %s", name, got)
		}
		if len(m.To) != 1 || m.Headers[2][1] != "[HCP demo] vm.stopped: "+oneLine(name) || !strings.Contains(m.Body, oneLine(name)) {
			t.Errorf("%q: received %+v", name, m)
		}
	}
}

func TestEmailTargets(t *testing.T) {
	config := Config{Email: EmailConfig{Server: "127.0.0.1:1", From: "hcp@example.com", Domains: []string{"example.org"}}}
	checkTargets(t, sender(t, ChannelEmail, config), map[string]string{
		"o'neil+hcp@EXAMPLE.org": "", "a@example.com": "forbidden_recipient", "a@sub.example.org": "forbidden_recipient",
		"": "invalid_email", "a@example.org\r\nBcc: b@example.com": "invalid_email", "a@example.com, b@example.org": "invalid_email",
		"A <a@example.org>": "invalid_email", `"a@example.com"@example.org`: "invalid_email", "a%example.com@example.org": "invalid_email",
		"ü@example.org": "invalid_email",
	})
}

func TestEmailFailuresGoToWhoeverCanFixThem(t *testing.T) {
	config, _ := startSMTP(t, "starttls", "PLAIN")
	const rejected = "the mail server rejected the recipient with code "
	for recipient, want := range map[string]Result{
		"unknown@example.org": {Status: 550, Failure: rejected + "550", Permanent: true, Rejection: "5.1.1 no such user on mail.internal"},
		"plain@example.org":   {Status: 550, Failure: rejected + "550", Permanent: true, Rejection: "no such user"},
		"full@example.org":    {Status: 452, Failure: rejected + "452", Rejection: "4.2.2 mailbox full"},
	} {
		if result := sender(t, ChannelEmail, config).Send(t.Context(), message(recipient, "web-1")); result != want {
			t.Errorf("%s: result = %+v", recipient, result)
		}
	}
	// Postfix reports what is wrong with the sender only after RCPT, and hosted services only after the data.
	for _, recipient := range []string{"sender", "domain", "helo", "busy", "unverified", "quota"} {
		result := sender(t, ChannelEmail, config).Send(t.Context(), message(recipient+"@example.org", "web-1"))
		if result.Failure != "HCP cannot use the operator's mail server" || result.Permanent || result.Err == nil {
			t.Errorf("%s: result = %+v", recipient, result)
		}
	}
	plain, _ := startSMTP(t, "none", "")
	for cause, change := range map[string]func(*Config){
		"the login failed":        func(c *Config) { c.Email.PasswordFile = writeFile(t, "wrong") },
		"Authentication required": func(c *Config) { c.Email.User, c.Email.PasswordFile = "", "" },
		"certificate":             func(c *Config) { c.CAFile = "" },
		"notify.email.tls":        func(c *Config) { c.Email.TLS = "implicit" },
		"does not offer STARTTLS": func(c *Config) { c.Email.Server = plain.Email.Server },
	} {
		changed := config
		change(&changed)
		result := sender(t, ChannelEmail, changed).Send(t.Context(), message("oncall@example.org", "web-1"))
		if result.Failure != "HCP cannot use the operator's mail server" || result.Permanent || !strings.Contains(fmt.Sprint(result.Err), cause) {
			t.Errorf("%s: result = %+v", cause, result)
		}
	}
}
