package main

import (
	"context"
	"io"
	"path/filepath"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/tests/web"
)

// The console's export knows neither the example site nor the trial datastore.
func TestConsoleWithTestKinds(t *testing.T) {
	web.NeedBrowser(t)
	kinds := append(exampleKinds(&webServer{}), datastoreKind(&guests{}, time.Second))
	issuer, providers := web.PlanProvider(t)
	ready, _ := startWith(t, func(ctx context.Context, args []string, stderr io.Writer) error {
		cfg, err := load(args, nil, stderr)
		if err != nil {
			return err
		}
		return serve(ctx, cfg, kinds, io.Discard, stderr)
	}, filepath.Join(t.TempDir(), "data"), "--dev", "--identity-providers", providers)
	web.Run(t, "kinds", web.Installation{URL: ready.URL, Token: ready.Token, OpsToken: ready.OpsToken, SimURL: ready.SimURL, Issuer: issuer})
}
