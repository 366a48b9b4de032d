package main

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// S3: an empty --config or --store made hcpd start on, back up or overwrite another store.
func TestEmptyValuesDoNotRedirectToAnotherStore(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	data, backup, file := filepath.Join(dir, "data"), filepath.Join(dir, "backup"), filepath.Join(dir, "hcp.yaml")
	_, stop := start(t, data)
	if err := stop(); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte("store: postgres://127.0.0.1:1/hcp\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	// Every fallback stays in the test's folder and on free ports.
	environ := []string{"HCP_DATA=" + data, "HCP_LISTEN=127.0.0.1:0", "HCP_ADMIN_LISTEN=127.0.0.1:0"}
	for _, c := range []struct {
		args    []string
		env     string
		refusal string
	}{
		{args: []string{"backup", "create", backup, "--store", ""}},
		{args: []string{"backup", "verify", backup, "--config", "", "--store", ""}},
		{args: []string{"config", "check", "--config", "", "--store", ""}},
		{args: []string{"backup", "restore", backup, "--replace"}, env: "HCP_STORE="},
		{args: []string{"restore", "--config", file, "--store", "sqlite"}, env: "HCP_STORE="},
		{args: []string{"--config", ""}, refusal: "--config is empty"},
		{args: []string{"restore", "--config", ""}, refusal: "--config is empty"},
		{args: []string{"restore", "--store="}, refusal: "--store is empty"},
		{args: []string{"restore", "--data", " "}, refusal: "data is empty"},
		{args: []string{"restore", "--config", file}, env: "HCP_STORE=", refusal: "HCP_STORE is empty"},
		{args: []string{"backup", "create", backup + "2", "--config", ""}, refusal: "--config is empty"},
		{args: []string{"backup", "restore", "", "--replace"}, refusal: "missing FILE argument"},
		{args: []string{"backup", "restore", backup, "--replace", "--config", ""}, refusal: "--config is empty"},
		{args: []string{"backup", "restore", backup, "--replace", "--store", ""}, refusal: "--store is empty"},
		{args: []string{"backup", "restore", backup, "--replace", "--config", file}, env: "HCP_STORE=", refusal: "HCP_STORE is empty"},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		want := hcp.ExitOK
		if c.refusal != "" {
			want = hcp.ExitUsage
			cancel() // A server that starts by mistake stops at once.
		}
		var out bytes.Buffer
		code := exit(run(ctx, c.args, append(environ, c.env), &out, &out), &out)
		cancel()
		if code != want || !strings.Contains(out.String(), c.refusal) {
			t.Errorf("%s hcpd %q: exit %d, want %d and %q:\n%s", c.env, c.args, code, want, c.refusal, &out)
		}
	}
}
