package config

import (
	"fmt"
	"net/netip"
	"net/url"
	"regexp"
)

// Notify configures where notifications may go, and how email and SMS are sent.
type Notify struct {
	AllowedNetworks string // comma separated
	CAFile          string

	EmailServer, EmailTLS, EmailFrom string
	EmailUser, EmailPasswordFile     string
	EmailDomains                     string // comma separated

	SMSURL, SMSBody, SMSHeadersFile string
	SMSPrefixes                     string // comma separated

	EmailPerHour, SMSPerHour int // for each project
}

func defaultNotify() Notify {
	return Notify{EmailTLS: "starttls", SMSBody: `{"to":"{to}","text":"{text}"}`, EmailPerHour: 100, SMSPerHour: 20}
}

// Networks returns the private networks that webhooks may reach.
func (n Notify) Networks() []netip.Prefix {
	networks, _ := prefixes(n.AllowedNetworks) // It was validated when it was set.
	return networks
}

// Domains returns the domains that email may go to.
func (n Notify) Domains() []string { return list(n.EmailDomains) }

// Prefixes returns the prefixes of the phone numbers that SMS may go to.
func (n Notify) Prefixes() []string { return list(n.SMSPrefixes) }

var (
	mailDomain  = regexp.MustCompile(`^[A-Za-z0-9-]+(\.[A-Za-z0-9-]+)+$`)
	phonePrefix = regexp.MustCompile(`^\+[1-9][0-9]*$`)
)

func notifySettings() []Setting {
	gateway := text("notify.sms.url", "URL of the HTTP gateway that sends SMS; if it contains {to} and {text}, the request is a GET; if empty, SMS is off",
		func(c *Config) *string { return &c.Notify.SMSURL })
	gateway.get = func(c *Config) string { return withoutSecrets(c.Notify.SMSURL) }
	body := text("notify.sms.body", "body of the POST request to the SMS gateway, as JSON or a form, with the placeholders {to}, {text} and {id}",
		func(c *Config) *string { return &c.Notify.SMSBody })
	body.get = func(c *Config) string { return c.Notify.shownSMSBody() }
	return []Setting{
		validated(text("notify.allowed_networks", "comma-separated private IP addresses and networks that tenants' webhooks may reach; default: none",
			func(c *Config) *string { return &c.Notify.AllowedNetworks }), func(v string) error { _, err := prefixes(v); return err }),
		text("notify.ca_file", "CA certificates to trust for webhooks, the mail server and the SMS gateway, in addition to the system's",
			func(c *Config) *string { return &c.Notify.CAFile }),
		maybeAddress("notify.email.server", "host:port of the SMTP server that sends notifications; if empty, email is off",
			func(c *Config) *string { return &c.Notify.EmailServer }),
		choice("notify.email.tls", "how the connection to the SMTP server is encrypted",
			func(c *Config) *string { return &c.Notify.EmailTLS }, "starttls", "implicit", "none"),
		text("notify.email.from", "sender address of notifications", func(c *Config) *string { return &c.Notify.EmailFrom }),
		text("notify.email.user", "user name at the SMTP server", func(c *Config) *string { return &c.Notify.EmailUser }),
		text("notify.email.password_file", "file that contains the SMTP password; reread for each message",
			func(c *Config) *string { return &c.Notify.EmailPasswordFile }),
		validated(text("notify.email.domains", "comma-separated domains that email may be sent to; default: any",
			func(c *Config) *string { return &c.Notify.EmailDomains }), eachMatches(mailDomain, "a domain such as example.com")),
		count("notify.email.per_hour", "emails that one project may send per hour; further notifications wait",
			func(c *Config) *int { return &c.Notify.EmailPerHour }),
		gateway,
		count("notify.sms.per_hour", "SMS that one project may send per hour; further notifications wait",
			func(c *Config) *int { return &c.Notify.SMSPerHour }),
		body,
		text("notify.sms.headers_file", "file with HTTP headers for the SMS gateway, one per line; reread for each message",
			func(c *Config) *string { return &c.Notify.SMSHeadersFile }),
		validated(text("notify.sms.prefixes", "comma-separated prefixes of the phone numbers that SMS may be sent to; default: any",
			func(c *Config) *string { return &c.Notify.SMSPrefixes }), eachMatches(phonePrefix, `a prefix such as "+49"`)),
	}
}

func validated(s Setting, validate func(string) error) Setting {
	set := s.set
	s.set = func(c *Config, v string) error {
		if err := validate(v); err != nil {
			return err
		}
		return set(c, v)
	}
	return s
}

// eachMatches also rejects a list of only commas, which would lift the restriction.
func eachMatches(pattern *regexp.Regexp, expected string) func(string) error {
	return func(v string) error {
		items := list(v)
		if v != "" && len(items) == 0 {
			items = []string{v}
		}
		for _, item := range items {
			if !pattern.MatchString(item) {
				return fmt.Errorf("%q is not %s", item, expected)
			}
		}
		return nil
	}
}

// hidden is printed in place of what may be a credential.
const hidden = "xxxxx"

// shownSMSBody hides the operator's own template, because some gateways take their credentials in the body.
func (n Notify) shownSMSBody() string {
	if n.SMSBody == "" || n.SMSBody == defaultNotify().SMSBody {
		return n.SMSBody
	}
	return hidden
}

// hasHiddenValues reports whether printing the settings loses a part of them.
func (n Notify) hasHiddenValues() bool {
	return n.shownSMSBody() != n.SMSBody || withoutSecrets(n.SMSURL) != n.SMSURL
}

// withoutSecrets hides the user and the query of a URL, where gateways take their credentials.
func withoutSecrets(s string) string {
	u, err := url.Parse(s)
	if err != nil {
		return hidden
	}
	if u.User == nil && u.RawQuery == "" {
		return s
	}
	if u.User != nil {
		u.User = url.User(hidden)
	}
	if u.RawQuery != "" {
		u.RawQuery = hidden
	}
	return u.String()
}
