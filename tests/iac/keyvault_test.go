package iac_test

import (
	"archive/zip"
	"bytes"
	"encoding/base64"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/tests/harness"
)

const markedValue = "MARKED-PLAINTEXT"

// wantSecret requires the latest version of a secret to have a number and a value.
func wantSecret(t *testing.T, w *harness.World, name string, version float64, value string) {
	t.Helper()
	got := mustSucceed(t, w.P.Get("/secrets/"+name+"/value"))
	if got["version"] != version || got["value_base64"] != base64.StdEncoding.EncodeToString([]byte(value)) {
		t.Errorf("the secret %s is %v, want version %v with %q", name, got, version, value)
	}
}

// wantUnmarked searches the files of a folder or an archive, for the marked value as it is and in base64.
func wantUnmarked(t *testing.T, files fs.FS) {
	t.Helper()
	names, _ := fs.Glob(files, "*tf[sp]*")
	if len(names) < 2 {
		t.Fatalf("found only %v", names)
	}
	for _, name := range names {
		data, err := fs.ReadFile(files, name)
		if err != nil || bytes.Contains(data, []byte(markedValue)) ||
			bytes.Contains(data, base64.StdEncoding.AppendEncode(nil, []byte(markedValue[:15]))) {
			t.Errorf("%s has the value, or cannot be read: %v", name, err)
		}
	}
}

const keyVaultConfig = `
variable "value" {
  type      = string
  ephemeral = true
}
resource "lotuscloud_key" "data" {
  name = "data"
  %s
}
resource "lotuscloud_secret" "db" {
  name             = "db"
  value_wo         = var.value
  value_wo_version = %d
  description      = %q
}
ephemeral "lotuscloud_secret_value" "db" { secret = lotuscloud_secret.db.id }
resource "lotuscloud_secret" "copy" {
  name            = "copy"
  value_base64_wo = ephemeral.lotuscloud_secret_value.db.value_base64
}
`

func TestTerraformKeepsSecretsOutOfTheState(t *testing.T) {
	t.Parallel()
	w := harness.Start(t, harness.Options{})
	const key, db, first, second = "lotuscloud_key.data", "lotuscloud_secret.db", markedValue + " 1\r\n", markedValue + " 2"
	ws := newWorkspace(t, append(asTenant(w), "TF_VAR_value="+first))
	// applySaved calls meanwhile between the plan and its apply.
	applySaved := func(meanwhile func()) {
		if out := ws.run("plan", "-out=saved"); strings.Contains(out, markedValue) || strings.Contains(out, "no value yet") {
			t.Errorf("the plan shows the value, or misses it:\n%s", out)
		}
		meanwhile()
		ws.run("apply", "saved")
		saved, err := zip.OpenReader(filepath.Join(ws.dir, "saved"))
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = saved.Close() }()
		wantUnmarked(t, saved)
	}
	ws.write(fmt.Sprintf(keyVaultConfig, "", 1, ""))
	applySaved(func() {})
	wantSecret(t, w, "copy", 1, first)

	ciphertext := mustSucceed(t, w.P.Post("/keys/data/encrypt", "", map[string]any{"plaintext": []byte(second)}))["ciphertext"]
	ws.write(fmt.Sprintf(strings.Replace(keyVaultConfig, "var.value", "ephemeral.lotuscloud_plaintext.db.value", 1)+`
ephemeral "lotuscloud_plaintext" "db" {
  key        = "data"
  ciphertext = "%s\n"
}`, "", 2, "", ciphertext))
	applySaved(func() {})
	wantSecret(t, w, "db", 2, second)
	wantAttributes(t, ws.state(), db, map[string]any{"latest_version": 2.0})

	// Changes from outside, even between a plan and its apply, are neither an error nor undone.
	ws.write(fmt.Sprintf(keyVaultConfig, "rotation_days = 30", 2, "changed"))
	applySaved(func() {
		change(t, w, http.MethodPost, "/keys/data/rotate", nil)
		change(t, w, http.MethodPost, "/keys/data/disable", nil)
		change(t, w, http.MethodPost, "/secrets/db/put", map[string]any{"value": "outside"})
	})
	ws.wantApply(actions{"ephemeral.lotuscloud_secret_value.db": "open"})
	wantSecret(t, w, "db", 3, "outside")
	wantSecret(t, w, "copy", 1, first)
	wantAttributes(t, ws.state(), key, map[string]any{"latest_version": 2.0, "disabled": true})
	wantUnmarked(t, os.DirFS(ws.dir))

	ws.write(fmt.Sprintf(keyVaultConfig, `type = "ed25519"`, 2, "changed"))
	if out := strings.Join(strings.Fields(ws.run("plan")), " "); !strings.Contains(out, "hcpctl key undelete "+ws.state().id(key)+" brings") ||
		!strings.Contains(out, "a new one cannot take its place") {
		t.Errorf("the plan does not warn of the replacement: %s", out)
	}
}

func TestAnsibleAddsNoSecondVersion(t *testing.T) {
	t.Parallel()
	w, c := startAnsible(t)
	const secret = `kind: secret, name: db, secrets: {value: " ` + markedValue + ` e\u0301\r\n"}`
	const key = "kind: key, name: data, fields: {type: ed25519}"
	for _, r := range c.play(
		moduleTask{module: "resource", args: secret, actions: "create"},
		moduleTask{module: "resource", args: secret},
		moduleTask{module: "resource", args: key, actions: "create"},
		moduleTask{module: "resource", args: key},
		failing("resource", "kind: secret, name: bad, secrets: {value: {"+markedValue+": x}}", "must be a string"),
		failing("resource", "kind: secret, name: bad, secrets: {value: 0123}", "must be a string"),
	) {
		if strings.Contains(r.Msg, markedValue) || !r.Failed && strings.Contains(r.line, markedValue) {
			t.Errorf("a result has the value: %s", r.line)
		}
	}
	wantSecret(t, w, "db", 1, " "+markedValue+" e\u0301\r\n")
}
