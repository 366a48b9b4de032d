package notify

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/subscriptions"
	"github.com/lotuscloud/hcp/internal/services/subscriptions/notify/send"
)

func (w *world) subscribeOperators(name, fields string) {
	must(w.admission.Submit(w.t.Context(), resource.Request{
		Call: hcp.Call{Actor: "olga", Scope: hcp.ScopeOps},
		Kind: subscriptions.OperatorName,
		Verb: resource.Create,
		Body: json.RawMessage(`{"name":"` + name + `","target":"` + name + `",` + fields + `}`),
	}))
}

func TestOperatorsGetAllLaterEventsButCustomOnes(t *testing.T) {
	w := newWorld(t)
	w.event("", hcp.EventSecurityAlert, "earlier", nil)
	w.subscribeOperators("all", `"event_types":["*"]`)
	w.sends(0)
	w.emit("vm")
	w.event(w.p, "custom.order", "order", nil)
	if m := w.sends(0, "vm")[0]; m.Project != "p" || !m.IsOperators {
		t.Errorf("the message is %+v", m)
	}
	w.event("", hcp.EventClusterDown, "cluster", nil)
	w.restart()
	w.sends(0, "cluster")
}

func TestABusyOperatorSubscriptionIsReportedAndDelaysNoOther(t *testing.T) {
	w := newWorld(t)
	w.subscribeOperators("busy", `"channel":"email","event_types":["vm.*"]`)
	w.subscribeOperators("alerts", `"channel":"email","event_types":["security.alert"]`)
	w.emit("1", "2", "3", "4")
	w.sends(0, "1", "2", "3")
	w.receiver.responds("alerts", send.Result{Failure: "the mailbox is full"})
	w.event("", hcp.EventSecurityAlert, "alert", nil)
	w.sends(0, "alert")
	report := string(must(json.Marshal(must(w.Attention(t.Context())))))
	if !strings.Contains(report, "the mailbox is full") || !strings.Contains(report, "limit of 3 email") {
		t.Errorf("the status has %s", report)
	}
	w.receiver.responds("alerts", send.Result{})
	w.after(time.Hour)
	if left := must(w.Attention(t.Context())); len(left) > 0 {
		t.Errorf("after the deliveries, the status has %+v", left)
	}
}

// The status was healthy as soon as the receiver had recovered, although a security alert had been purged unsent.
func TestAlertsThatWerePurgedUnsentAreReportedForADay(t *testing.T) {
	w := newWorld(t)
	w.subscribeOperators("alerts", `"event_types":["security.alert"]`)
	w.receiver.responds("alerts", unavailable503)
	w.event("", hcp.EventSecurityAlert, "pending", nil)
	w.event("", hcp.EventSecurityAlert, "purged", nil)
	w.sends(0, "pending")
	w.sends(time.Minute, "pending")
	must(w.store.PurgeEvents(t.Context(), w.clock.Now()))
	w.event("", hcp.EventSecurityAlert, "kept", nil)
	w.receiver.on("alerts", nil)
	w.sends(time.Minute, "pending", "kept")
	if items := must(w.Attention(t.Context())); len(items) != 1 || items[0].Reason != "operator_subscription_gap" {
		t.Errorf("after the recovery, the status has %+v", items)
	}
	w.after(gapReportedFor)
	if left := must(w.Attention(t.Context())); len(left) > 0 {
		t.Errorf("a day later, the status has %+v", left)
	}
}

func TestAPurgeIsNoGapForAnIdleOperatorSubscription(t *testing.T) {
	w := newWorld(t)
	w.subscribeOperators("alerts", `"event_types":["security.alert"]`)
	w.sends(0)
	w.emit("not selected")
	w.sends(0)
	w.sends(checkpointEvery)
	must(w.store.PurgeEvents(t.Context(), w.clock.Now()))
	w.restart()
	w.event("", hcp.EventSecurityAlert, "alert", nil)
	w.sends(0, "alert")
	if items := must(w.Attention(t.Context())); len(items) > 0 {
		t.Errorf("the status has %+v", items)
	}
}

// The status was healthy as soon as another event had arrived, although a security alert never did.
func TestAnAlertThatFailedForGoodIsReportedForADay(t *testing.T) {
	w := newWorld(t)
	w.subscribeOperators("alerts", `"event_types":["security.alert"]`)
	w.receiver.responds("alerts", send.Result{Failure: "the message was rejected", Permanent: true})
	w.event("", hcp.EventSecurityAlert, "lost", nil)
	w.sends(0, "lost")
	w.receiver.on("alerts", nil)
	w.event("", hcp.EventSecurityAlert, "next", nil)
	w.sends(0, "next")
	if items := must(w.Attention(t.Context())); len(items) != 1 || items[0].Reason != "operator_subscription_gap" {
		t.Errorf("after the next delivery, the status has %+v", items)
	}
	w.after(gapReportedFor)
	if left := must(w.Attention(t.Context())); len(left) > 0 {
		t.Errorf("a day later, the status has %+v", left)
	}
}
