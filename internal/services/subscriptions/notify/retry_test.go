package notify

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/subscriptions/notify/send"
	"github.com/lotuscloud/hcp/persistence"
)

var unavailable503 = send.Result{Status: 503, Failure: "unavailable"}

func TestH15_RetriesKeepTheIDAndTheOrderAcrossARestart(t *testing.T) {
	w := newWorld(t)
	w.subscribe("a", "")
	w.receiver.responds("a", unavailable503)
	w.emit("1", "2")
	first := w.sends(0, "1")[0]
	w.sends(firstPause - 1)
	w.sends(1, "1")
	w.restart()
	w.sends(2*firstPause - 1)
	w.sends(1, "1")
	if s := w.hasStatus("a", v1.SubscriptionFailing, 2); s.NextAttemptAt.Sub(w.clock.Now()) != 4*firstPause || w.clock.Now().Sub(*s.FailingSince) != 3*firstPause {
		t.Errorf("the status is %+v", s)
	}
	if _, err := w.Redeliver(t.Context(), w.get("a"), first.ID, false); !hcp.IsCode(err, hcp.CodeConflict) {
		t.Errorf("a redelivery of what is pending: %v", err)
	}
	w.receiver.on("a", nil)
	last := w.sends(4*firstPause, "1", "2")[0]
	w.hasStatus("a", v1.SubscriptionHealthy, 0)

	sent := must(w.Redeliver(t.Context(), w.get("a"), first.ID, false))
	for _, m := range []send.Message{last, w.sends(0, "1")[0]} {
		if m.ID != first.ID || !bytes.Equal(must(json.Marshal(m.Event)), must(json.Marshal(first.Event))) {
			t.Errorf("sent %+v, and first %+v", m, first)
		}
	}
	if d := sent.Delivery; d.State != v1.DeliverySucceeded || d.AttemptCount != 5 || d.Attempts[2].Status != 503 || !d.Attempts[4].Manual {
		t.Errorf("the delivery is %+v", d)
	}
}

func TestRetryAfterIsHonoredUpToABound(t *testing.T) {
	w := newWorld(t)
	w.subscribe("a", "")
	w.receiver.responds("a", send.Result{Status: 429, Failure: "slow down", RetryAfter: 100 * time.Hour})
	w.emit("1")
	w.sends(0, "1")
	w.sends(maxRetryAfter - 1)
	w.sends(1, "1")
}

func TestADeadReceiverIsSuspendedAndResumed(t *testing.T) {
	w := newWorld(t)
	w.subscribe("a", "")
	w.receiver.responds("a", unavailable503)
	for i := range suspendAfter {
		w.emit(fmt.Sprint(i))
	}
	w.emit("last")
	w.sends(0, "0")
	for i := range suspendAfter - 1 {
		w.sends(retryFor, fmt.Sprint(i), fmt.Sprint(i+1))
	}
	w.sends(retryFor, fmt.Sprint(suspendAfter-1))
	w.sends(retryFor)
	w.hasStatus("a", v1.SubscriptionSuspended, 1)
	if failed, attention := w.deliveries(w.get("a").ID, v1.DeliveryFailed), must(w.Attention(t.Context())); len(failed) != suspendAfter || attention != nil {
		t.Errorf("%d deliveries failed, and the operator is told %v", len(failed), attention)
	}
	w.receiver.on("a", nil)
	w.resume("a")
	w.sends(0, "last")
	w.hasStatus("a", v1.SubscriptionHealthy, 0)
}

func TestGoneSuspendsUntilTheTargetChanges(t *testing.T) {
	w := newWorld(t)
	w.subscribe("a", "")
	w.receiver.responds("a", send.Result{Status: 410, Failure: "gone"})
	w.emit("1", "2")
	w.sends(0, "1")
	w.update("a", `{"description":"unrelated"}`)
	w.sends(time.Hour)
	if s := w.hasStatus("a", v1.SubscriptionSuspended, 2); !strings.Contains(s.Reason, "410") {
		t.Errorf("the reason is %q", s.Reason)
	}
	w.receiver.responds("b", unavailable503)
	w.update("a", `{"target":"b"}`)
	w.sends(0, "1")
	w.update("a", `{"target":"c"}`)
	w.sends(0, "1", "2")
}

func TestAPermanentFailureIsNotRetried(t *testing.T) {
	w := newWorld(t)
	w.subscribe("a", `,"channel":"email"`)
	w.receiver.responds("a", send.Result{Status: 550, Failure: "no such user", Permanent: true})
	w.emit("1", "2")
	w.sends(0, "1", "2")
	w.sends(time.Hour)
}

func TestALastingFaultIsReportedOnlyToTheOperator(t *testing.T) {
	w := newWorld(t)
	w.subscribe("a", `,"channel":"email"`)
	w.receiver.responds("a", send.Result{Failure: "the mail server is unavailable", Err: errors.New("relay.internal is down")})
	w.emit("1")
	w.sends(0, "1")
	if early := must(w.Attention(t.Context())); early != nil {
		t.Errorf("reported at once: %+v", early)
	}
	w.sends(faultPatience, "1")
	if list := must(w.newDispatcher().s.Attention(t.Context())); len(list) != 1 || !strings.Contains(list[0].Message, "relay.internal") {
		t.Errorf("another node reports %+v", list)
	}
	id := w.get("a").ID
	visible := must(json.Marshal([]any{w.hasStatus("a", v1.SubscriptionFailing, 1), must(w.Delivery(t.Context(), id, w.deliveries(id, "")[0].ID))}))
	if bytes.Contains(visible, []byte("relay")) {
		t.Errorf("the tenant sees %s", visible)
	}
	w.receiver.on("a", nil)
	w.sends(time.Minute, "1")
	if late := must(w.Attention(t.Context())); late != nil {
		t.Errorf("reported after the recovery: %+v", late)
	}
}

func TestTheRateLimitCoversTestsAndSurvivesARestart(t *testing.T) {
	w := newWorld(t)
	w.subscribe("a", `,"channel":"email"`)
	w.subscribe("b", `,"channel":"email","disabled":true`)
	must(w.Test(t.Context(), w.get("b"), hcp.Call{}, true))
	must(w.Test(t.Context(), w.get("b"), hcp.Call{}, false))
	w.sends(0, w.get("b").LRN())
	w.emit("1", "2", "3", "4")
	id := w.sends(0, "1", "2")[0].ID
	w.hasStatus("a", v1.SubscriptionRateLimited, 2)
	w.restart()
	_, testErr := w.d.s.Test(t.Context(), w.get("b"), hcp.Call{}, false)
	_, redeliveryErr := w.d.s.Redeliver(t.Context(), w.get("a"), id, false)
	if !hcp.IsCode(testErr, hcp.CodeRateLimited) || !hcp.IsCode(redeliveryErr, hcp.CodeRateLimited) {
		t.Errorf("a test: %v; a redelivery: %v", testErr, redeliveryErr)
	}
	w.sends(20*time.Minute - 1)
	w.sends(1, "3")
	must(w.submit(w.q, resource.Create, "", `{"name":"q","target":"q","channel":"email","event_types":["vm.*"]}`))
	w.event(w.q, hcp.EventVMStarted, "of another project", nil)
	w.sends(0, "of another project")
}

func TestAProjectHasFewTestsInProgress(t *testing.T) {
	w := newWorld(t)
	w.subscribe("a", "")
	var refusal error
	w.receiver.on("a", func(ctx context.Context, _ send.Message) send.Result {
		if _, err := w.Test(ctx, w.get("a"), hcp.Call{}, false); err != nil {
			refusal = err
		}
		return send.Result{}
	})
	must(w.Test(t.Context(), w.get("a"), hcp.Call{}, false))
	if n := len(w.receiver.take()); n != maxManual || !hcp.IsCode(refusal, hcp.CodeRateLimited) || len(w.manual) != 0 {
		t.Errorf("%d were sent, then %v; still counted: %v", n, refusal, w.manual)
	}
}

func TestTheOldSecretSignsDuringTheGracePeriod(t *testing.T) {
	w := newWorld(t)
	w.subscribe("a", "")
	w.subscribe("b", `,"disabled":true`)
	signsWith := func(after time.Duration, want ...string) {
		t.Helper()
		w.emit("1")
		var got []string
		for _, secret := range w.sends(after, "1")[0].Secrets {
			got = append(got, secretText(secret))
		}
		if !reflect.DeepEqual(got, want) || must(w.Secret(t.Context(), w.get("a"))).Secret != want[0] {
			t.Fatalf("signed with %v, want %v", got, want)
		}
	}
	rotate := func(grace *int64) string {
		secret, change, err := w.RotateSecret(t.Context(), w.get("a"), v1.RotateSubscriptionSecret{GraceSeconds: grace})
		w.commit(persistence.Commit{Records: must(change, err)})
		return secret.Secret
	}
	first := must(w.Secret(t.Context(), w.get("a"))).Secret
	signsWith(0, first)
	second := rotate(nil)
	if first == second || first == must(w.Secret(t.Context(), w.get("b"))).Secret {
		t.Fatal("two secrets are the same")
	}
	signsWith(defaultGrace-1, second, first)
	signsWith(1, second)
	rotate(nil)
	signsWith(0, rotate(new(int64(0))))
}

func TestAdmissionChecksTheTargetAndTheNumber(t *testing.T) {
	w := newWorld(t)
	create := func(name, more string) error {
		_, err := w.submit(w.p, resource.Create, "", `{"name":"`+name+`","event_types":["vm.*"],`+more+`}`)
		return err
	}
	w.subscribe("a", "")
	_, updateErr := w.submit(w.p, resource.Update, "a", `{"target":"forbidden"}`)
	for _, err := range []error{updateErr, create("b", `"target":"forbidden"`), create("b", `"target":"x","channel":"sms"`)} {
		if !hcp.IsCode(err, hcp.CodeInvalidRequest) {
			t.Errorf("got %v", err)
		}
	}
	delete(w.Senders, send.ChannelWebhook)
	w.update("a", `{"disabled":true}`)
	for i := range 20 {
		if err := create(fmt.Sprint("s", i), `"target":"x","channel":"email"`); (i == 19) != hcp.IsCode(err, hcp.CodeQuotaExceeded) {
			t.Errorf("subscription %d: %v", i+2, err)
		}
	}
}
