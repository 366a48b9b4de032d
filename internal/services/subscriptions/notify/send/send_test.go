package send

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
)

func message(target, name string) Message {
	return Message{ID: "msg_1", Target: target, Project: "demo", Subscription: "oncall", Secrets: [][]byte{[]byte("the current secret")},
		Event: v1.CloudEventOf(hcp.Event{ID: "evt_1", Type: hcp.EventVMStopped, Pos: 7, Project: "prj_1", Subject: hcp.LRNOfVM("eu", "prj_1", "vm_1"),
			Time: time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC), Data: hcp.EventData{Name: name, NewState: hcp.StateStopped}})}
}

func sender(t *testing.T, channel Channel, c Config) Sender {
	t.Helper()
	c.Now, c.Version = clock.Real().Now, "1.0"
	senders, err := New(c)
	if err != nil {
		t.Fatal(err)
	}
	return senders[channel]
}

func writeFile(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// checkTargets maps each target to the reason of its refusal, or to "".
func checkTargets(t *testing.T, s Sender, reasons map[string]string) {
	t.Helper()
	for target, want := range reasons {
		err := s.Check(target)
		if err == nil && want != "" || err != nil && (hcp.AsError(err).Reason != want || hcp.AsError(err).Hint == "") {
			t.Errorf("Check(%q) = %v, want the reason %q and a hint", target, err, want)
		}
		if err != nil && s.Send(t.Context(), message(target, "web-1")).Failure != hcp.AsError(err).Fields[0].Detail {
			t.Errorf("Send did not refuse %q", target)
		}
	}
}

func TestChannelsWithoutSettingsRefuseEveryTarget(t *testing.T) {
	checkTargets(t, sender(t, ChannelEmail, Config{}), map[string]string{"oncall@example.com": "channel_not_configured"})
	checkTargets(t, sender(t, ChannelSMS, Config{}), map[string]string{"+12025550123": "channel_not_configured"})
}

func TestWrongSettingsAreNamedAtStartup(t *testing.T) {
	const server, from, gateway, body = "127.0.0.1:1", "hcp@example.com", "https://sms.example.com", "to={to}&text={text}"
	missing := filepath.Join(t.TempDir(), "missing")
	for _, c := range []struct {
		want   string
		config Config
	}{
		{"notify.ca_file", Config{CAFile: missing}},
		{"notify.email.from", Config{Email: EmailConfig{Server: server}}},
		{"set together", Config{Email: EmailConfig{Server: server, From: from, User: "hcp"}}},
		{"requires TLS", Config{Email: EmailConfig{Server: server, From: from, TLS: "none", User: "hcp", PasswordFile: missing}}},
		{"notify.email.password_file", Config{Email: EmailConfig{Server: server, From: from, User: "hcp", PasswordFile: missing}}},
		{"on one line", Config{Email: EmailConfig{Server: server, From: from, User: "hcp", PasswordFile: writeFile(t, "\n")}}},
		{"must contain {to} and {text}", Config{SMS: SMSConfig{URL: gateway, Body: "text={text}"}}},
		{"must contain {to} and {text}", Config{SMS: SMSConfig{URL: gateway + "?to={to}", Body: body}}},
		{"not valid JSON", Config{SMS: SMSConfig{URL: gateway, Body: `{"to":{to},"text":"{text}"}`}}},
		{"notify.sms.body has a plus sign", Config{SMS: SMSConfig{URL: gateway, Body: "from=+12025550100&" + body}}},
		{"notify.sms.url has a plus sign", Config{SMS: SMSConfig{URL: gateway + "?from=+12025550100&" + body}}},
		{"notify.sms.url", Config{SMS: SMSConfig{URL: "sms.example.com?key=secret", Body: body}}},
		{"is empty", Config{SMS: SMSConfig{URL: gateway, Body: body, HeadersFile: writeFile(t, "\n")}}},
		{"notify.sms.headers_file: line 2", Config{SMS: SMSConfig{URL: gateway, Body: body, HeadersFile: writeFile(t, "A: b\nBearer secret\n")}}},
	} {
		if _, err := New(c.config); err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("New(%+v) = %v, want %q and no secret", c.config, err, c.want)
		}
	}
}
