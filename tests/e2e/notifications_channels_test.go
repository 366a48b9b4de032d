package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/services/subscriptions/notify/smtptest"
	"github.com/lotuscloud/hcp/tests/harness"
)

func TestH15_EventsArriveByEmailAndSMS(t *testing.T) {
	t.Parallel()
	mail, gateway := smtptest.Start(t, "starttls", "PLAIN"), newWebhookSink(t, http.StatusCreated)
	password, headers := filepath.Join(t.TempDir(), "password"), filepath.Join(t.TempDir(), "headers")
	ok(t, os.WriteFile(password, []byte(smtptest.Password+"\n"), 0o600))
	ok(t, os.WriteFile(headers, []byte("Authorization: Bearer token\n"), 0o600))
	w := system(t, harness.Options{Env: map[string]string{
		"HCP_NOTIFY__CA_FILE": mail.CAFile, "HCP_NOTIFY__EMAIL__SERVER": mail.Address, "HCP_NOTIFY__EMAIL__FROM": "HCP <hcp@example.com>",
		"HCP_NOTIFY__EMAIL__USER": smtptest.User, "HCP_NOTIFY__EMAIL__PASSWORD_FILE": password, "HCP_NOTIFY__EMAIL__DOMAINS": "example.org",
		"HCP_NOTIFY__SMS__URL": gateway.URL, "HCP_NOTIFY__SMS__BODY": "To={to}&Body={text}", "HCP_NOTIFY__SMS__HEADERS_FILE": headers,
		"HCP_NOTIFY__SMS__PREFIXES": "+1202", "HCP_NOTIFY__SMS__PER_HOUR": "1"}})
	s := newShell(t, w)
	const create = "hcpctl subscription create --event-types job.succeeded --selector env=prod "
	s.refuses(create+"mail --channel email --target ops@example.com", "forbidden_recipient")
	s.refuses(create+"sms --channel sms --target +13035550123", "forbidden_recipient")
	s.prints(create+"mail --channel email --target ops@example.org", "mail")
	s.prints(create+"sms --channel sms --target +12025550123", "sms")
	s.prints("new staging && new web-1 --label env=prod", "web-1")

	gateway.await(t, "To=%2B12025550123&Body=")
	if r := gateway.last(); r.header.Get("Authorization") != "Bearer token" || !strings.Contains(string(r.body), "web-1") {
		t.Errorf("the gateway received %v %s", r.header, r.body)
	}
	s.refuses("hcpctl subscription test sms", "notification_rate")
	awaitAttempts(t, w.P, "mail", 1)
	if s.prints("hcpctl subscription deliveries mail --state succeeded", "job.succeeded"); t.Failed() {
		return
	}
	if m := mail.Next(); !m.TLS || !slices.Equal(m.To, []string{"ops@example.org"}) || !strings.Contains(m.Body, "web-1") {
		t.Errorf("the mail server received %+v", m)
	}

	s.prints("hcpctl subscription update mail --target unknown@example.org", "mail")
	if shown := s.refuses("hcpctl subscription test mail", "code 550"); strings.Contains(shown, "mail.internal") {
		t.Errorf("the tenant sees the mail server's text: %s", shown)
	}
	harness.Eventually(t, time.Minute, "the mail server's text in the log", func() string {
		if strings.Contains(w.Log(), "no such user on mail.internal") {
			return ""
		}
		return "not yet"
	})
}

func TestDeletingAProjectRemovesItsSubscriptionsAndTheirData(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{Env: allowLoopback})
	s, sink := newShell(t, w), newWebhookSink(t, http.StatusServiceUnavailable)
	s.prints("hcpctl subscription create hook --event-types '*' --target "+sink.URL, "hook")
	s.prints("hcpctl subscription rotate-secret hook", "whsec_")
	awaitDeliveryRows := func(want int64) {
		harness.Eventually(t, time.Minute, fmt.Sprint(want, " rows of deliveries"), func() string {
			rows := s.prints(`ops system store --jq '.tables[] | select(.name == "deliveries") | .rows'`, "")
			if strings.TrimSpace(rows) == fmt.Sprint(want) {
				return ""
			}
			return rows
		})
	}
	awaitDeliveryRows(1)
	s.prints("ops project delete --yes "+w.Ready.Project, "deleted")
	w.P = w.Q // The harness verifies the quota of both at the end.
	awaitDeliveryRows(0)
}

func TestARestoredStoreSendsItsBacklogOnlyAfterObserveMode(t *testing.T) {
	t.Parallel()
	p := harness.StartPlane(t, harness.PlaneOptions{Nodes: 1, NATS: harness.NATSOfItsOwn, Env: allowLoopback})
	sink, node, file := newWebhookSink(t, http.StatusServiceUnavailable), p.Nodes[0], filepath.Join(t.TempDir(), "backup")
	ok(t, node.P.Post("/subscriptions", "", map[string]any{"name": "hook", "target": sink.URL, "event_types": []string{"vm.*"}}).Into(new(v1.Subscription)))
	node.P.Made(t, "web-1")
	awaitAttempts(t, node.P, "hook", 1)
	_, err := p.Backup("create", file)
	ok(t, err)
	ok(t, node.Terminate(time.Minute))
	p.MoveStore()
	_, err = p.Backup("restore", file)
	ok(t, err)
	sink.respond(http.StatusOK)
	ok(t, node.Start())

	var status v1.SubscriptionStatus
	ok(t, node.P.Get("/subscriptions/hook/status").Into(&status))
	if status.Backlog == 0 || !strings.Contains(status.Reason, "observe mode") {
		t.Errorf("in observe mode, the status is %+v", status)
	}
	ok(t, node.Ops.Post("/v1/ops/system/resume", "", map[string]any{"reason": "compared"}).Into(new(v1.Resumed)))
	harness.Eventually(t, time.Minute, "the backlog is delivered", func() string {
		if r := node.P.Get("/subscriptions/hook/status"); r.Into(&status) != nil || status.LastSuccessAt == nil {
			return r.String()
		}
		return ""
	})
}
