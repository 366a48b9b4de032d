package send

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/mail"
	"net/smtp"
	"net/textproto"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/text/textfile"
)

// EmailConfig names the operator's mail server.
type EmailConfig struct {
	Server       string // host:port; empty turns email off.
	TLS          string // "starttls", "implicit" or "none"
	From         string
	User         string
	PasswordFile string   // It is read for each message.
	Domains      []string // Recipients must be in one of them, if there are any.
}

type email struct {
	EmailConfig
	from  *mail.Address
	trust *tls.Config
	now   func() time.Time
}

func newEmail(c Config, trust *tls.Config) (e email, err error) {
	e = email{EmailConfig: c.Email, trust: trust.Clone(), now: c.Now}
	if e.trust.ServerName, _, err = net.SplitHostPort(e.Server); err != nil {
		return e, fmt.Errorf("notify.email.server: %w", err)
	}
	if e.from, err = mail.ParseAddress(e.From); err != nil || !isASCII(e.from.Address) {
		return e, errors.New(`notify.email.from must be one address, such as "HCP <hcp@example.com>"`)
	}
	switch {
	case (e.User == "") != (e.PasswordFile == ""):
		return e, errors.New("notify.email.user and notify.email.password_file must be set together")
	case e.User != "" && e.TLS == "none":
		return e, errors.New("notify.email.user requires TLS; set notify.email.tls to starttls or implicit")
	case e.User != "":
		_, err = e.password()
	}
	return e, err
}

func (e email) password() (string, error) {
	text, err := textfile.Read(e.PasswordFile)
	if err != nil {
		return "", fmt.Errorf("notify.email.password_file: %w", err)
	}
	password := strings.TrimSpace(string(text))
	if password == "" || strings.Contains(password, "\n") {
		return "", fmt.Errorf("notify.email.password_file: %s must contain the password on one line", e.PasswordFile)
	}
	return password, nil
}

func (e email) Check(target string) error {
	const longest = 254
	// Mail servers take % and ! in the local part for a route to another domain.
	parsed, err := mail.ParseAddress(target)
	if err != nil || parsed.Address != target || len(target) > longest || !isASCII(target) || strings.ContainsAny(target, "%![") {
		return invalidTarget("invalid_email", "the target must be one email address in ASCII, without a display name",
			"give an address such as oncall@example.com, and create one subscription per recipient")
	}
	isDomain := func(domain string) bool { return strings.EqualFold(domain, domainOf(target)) }
	if len(e.Domains) > 0 && !slices.ContainsFunc(e.Domains, isDomain) {
		return invalidTarget("forbidden_recipient", "the operator does not allow email to that domain", "use an address in "+strings.Join(e.Domains, ", "))
	}
	return nil
}

// rejection is a reply of the server about the recipient, and not about the operator's settings.
type rejection struct{ reply *textproto.Error }

func (r rejection) Error() string { return r.reply.Error() }

var (
	enhancedStatus = regexp.MustCompile(`^[45]\.\d+\.\d+\b`)
	// recipientStatus matches the enhanced status codes of RFC 3463 that are about the destination address or mailbox.
	recipientStatus = regexp.MustCompile(`^[45]\.(1\.([0-46]|10)|2\.\d+)\b`)
)

// isAboutRecipient classifies a reply to RCPT. Servers such as Postfix also delay their objections to the sender and
// the client until then.
func isAboutRecipient(reply *textproto.Error) bool {
	if enhancedStatus.MatchString(reply.Msg) {
		return recipientStatus.MatchString(reply.Msg)
	}
	return slices.Contains([]int{450, 452, 501, 550, 551, 552, 553}, reply.Code)
}

func (e email) Send(ctx context.Context, m Message) Result {
	if err := e.Check(m.Target); err != nil {
		return refused(err)
	}
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	err := e.submit(ctx, m)
	if err == nil {
		const accepted = 250
		return Result{Status: accepted}
	}
	if r, isRejection := errors.AsType[rejection](err); isRejection {
		text, _ := cut(r.reply.Msg, maxRejection)
		return Result{Status: r.reply.Code, Permanent: r.reply.Code >= 500, Rejection: text,
			Failure: fmt.Sprintf("the mail server rejected the recipient with code %d", r.reply.Code)}
	}
	return Result{Failure: "HCP cannot use the operator's mail server", Err: fmt.Errorf("send email through %s: %w", e.Server, err)}
}

func (e email) submit(ctx context.Context, m Message) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", e.Server)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	client, err := e.open(conn)
	if err == nil {
		err = client.Mail(e.from.Address)
	}
	if err == nil {
		err = transmit(client, m.Target, compose(e.from, m, e.now()))
	}
	if err != nil {
		return errors.Join(ctx.Err(), err)
	}
	_ = client.Quit() // The server has accepted the message, so a failure must not cause a second copy.
	return nil
}

// open greets the server, starts TLS and logs in. It never falls back to plain text.
func (e email) open(conn net.Conn) (*smtp.Client, error) {
	if e.TLS == "implicit" {
		conn = tls.Client(conn, e.trust)
	}
	client, err := smtp.NewClient(conn, e.trust.ServerName)
	if err == nil {
		err = client.Hello(domainOf(e.from.Address)) // Many servers reject the default, localhost.
	}
	if err != nil {
		return nil, fmt.Errorf("no SMTP greeting; check that notify.email.tls matches the port: %w", err)
	}
	if e.TLS == "starttls" {
		if offered, _ := client.Extension("STARTTLS"); !offered {
			return nil, errors.New("the server does not offer STARTTLS; enable it, or set notify.email.tls")
		}
		if err := client.StartTLS(e.trust); err != nil {
			return nil, err
		}
	}
	if e.User == "" {
		return client, nil
	}
	password, err := e.password()
	if err != nil {
		return nil, err
	}
	auth := smtp.PlainAuth("", e.User, password, e.trust.ServerName)
	if _, offered := client.Extension("AUTH"); !slices.Contains(strings.Fields(strings.ToUpper(offered)), "PLAIN") {
		auth = &loginAuth{e.User, password}
	}
	if err := client.Auth(auth); err != nil {
		return nil, fmt.Errorf("the login failed; check notify.email.user and notify.email.password_file: %w", err)
	}
	return client, nil
}

func transmit(client *smtp.Client, recipient string, message []byte) error {
	if err := client.Rcpt(recipient); err != nil {
		if reply, isReply := errors.AsType[*textproto.Error](err); isReply && isAboutRecipient(reply) {
			return rejection{reply}
		}
		return err
	}
	data, err := client.Data()
	if err != nil {
		return err
	}
	if _, err := data.Write(message); err != nil {
		return err
	}
	return data.Close()
}

// loginAuth is the mechanism LOGIN, which Microsoft Exchange offers instead of PLAIN. It holds the responses that are left.
type loginAuth []string

func (*loginAuth) Start(*smtp.ServerInfo) (string, []byte, error) { return "LOGIN", nil, nil }

func (a *loginAuth) Next(_ []byte, more bool) (response []byte, err error) {
	switch {
	case !more:
		return nil, nil
	case len(*a) == 0:
		return nil, errors.New("the server sent a third LOGIN challenge")
	}
	response, *a = []byte((*a)[0]), (*a)[1:]
	return response, nil
}
