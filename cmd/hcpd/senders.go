package main

import (
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/platform/config"
	"github.com/lotuscloud/hcp/internal/platform/egress"
	"github.com/lotuscloud/hcp/internal/services/subscriptions/notify/send"
)

// newSenders returns the senders of notifications. It validates their settings, and connects to nothing.
func newSenders(n config.Notify, clk clock.Clock) (send.Senders, error) {
	return send.New(send.Config{Now: clk.Now, Version: programVersion(), CAFile: n.CAFile, Guard: egress.Guard{Allowed: n.Networks()},
		Email: send.EmailConfig{Server: n.EmailServer, TLS: n.EmailTLS, From: n.EmailFrom, User: n.EmailUser, PasswordFile: n.EmailPasswordFile, Domains: n.Domains()},
		SMS:   send.SMSConfig{URL: n.SMSURL, Body: n.SMSBody, HeadersFile: n.SMSHeadersFile, Prefixes: n.Prefixes()}})
}
