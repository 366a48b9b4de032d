package send

import (
	"encoding/json"
	"maps"
	"net/http"
	"strings"
	"testing"
)

func TestUsersTextStaysOneValueInEachFormOfGateway(t *testing.T) {
	const name = `a","to":"+1&to=%2B1 {to} ü\`
	want := map[string]string{"to": "+12025550123", "text": "[HCP demo] vm.stopped: " + name}
	for _, c := range []struct{ method, query, body string }{
		{"POST", "", `{"to":"{to}","text":"{text}"}`},
		{"POST", "", "to={to}&text={text}"},
		{"GET", "?to={to}&text={text}", `{"to":"{to}","text":"{text}"}`},
	} {
		gateway := receiver(t, func(w http.ResponseWriter, r *http.Request) {
			got := map[string]string{}
			if r.Header.Get("Content-Type") == "application/json" {
				_ = json.NewDecoder(r.Body).Decode(&got)
			}
			_ = r.ParseForm()
			for key, values := range r.Form {
				got[key] = strings.Join(values, "|")
			}
			user, password, _ := r.BasicAuth()
			if r.Method != c.method || !maps.Equal(got, want) || r.Header.Get("X-Key") != "a:b" || user+":"+password != "hcp:secret" {
				t.Errorf("%+v: received %s %v with %v", c, r.Method, got, r.Header)
			}
			w.WriteHeader(http.StatusCreated)
		})
		config := Config{SMS: SMSConfig{URL: strings.Replace(gateway, "://", "://hcp:secret@", 1) + c.query, Body: c.body,
			HeadersFile: writeFile(t, "\ufeff# The key.\r\n\r\nX-Key: a:b \r\n")}}
		if result := sender(t, ChannelSMS, config).Send(t.Context(), message(want["to"], name)); result != (Result{Status: 201}) {
			t.Errorf("%+v: result = %+v", c, result)
		}
	}
}

func TestSMSFailuresGoToWhoeverCanFixThem(t *testing.T) {
	for status, isOperators := range map[int]bool{400: false, 401: true, 503: true} {
		gateway := receiver(t, func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "invalid sender", status) })
		result := sender(t, ChannelSMS, Config{SMS: SMSConfig{URL: gateway, Body: "to={to}&text={text}"}}).Send(t.Context(), message("+12025550123", "web-1"))
		if result.Status != status || result.Failure == "" || result.Permanent == isOperators || (result.Err != nil) != isOperators ||
			strings.Contains(result.Rejection, "invalid sender") == isOperators || strings.Contains(result.Failure, "invalid sender") {
			t.Errorf("result = %+v", result)
		}
	}
}

func TestSMSTargets(t *testing.T) {
	config := Config{SMS: SMSConfig{URL: "http://127.0.0.1:1", Body: "to={to}&text={text}", Prefixes: []string{"+49", "+1202"}}}
	checkTargets(t, sender(t, ChannelSMS, config), map[string]string{
		"+12025550123": "", "+13035550123": "forbidden_recipient",
		"": "invalid_phone_number", "12025550123": "invalid_phone_number", "+1 202 555 0123": "invalid_phone_number", "+12025550123\n": "invalid_phone_number",
	})
}

func TestTheGatewayGetsTheConfiguredHeadersAndUser(t *testing.T) {
	gateway := receiver(t, func(_ http.ResponseWriter, r *http.Request) {
		if user, _, _ := r.BasicAuth(); user != "key" || r.Host != "sms.example.com" || r.UserAgent() != "mine" {
			t.Errorf("received %v for the host %s", r.Header, r.Host)
		}
	})
	config := Config{SMS: SMSConfig{URL: strings.Replace(gateway, "://", "://key@", 1), Body: "to={to}&text={text}",
		HeadersFile: writeFile(t, "host: sms.example.com\nUser-Agent: mine\n")}}
	if result := sender(t, ChannelSMS, config).Send(t.Context(), message("+12025550123", "web-1")); result.Failure != "" {
		t.Errorf("result = %+v", result)
	}
}
