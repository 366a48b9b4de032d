package keyvault

import (
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

// marker is a secret value, and encodedMarker is the same in base64.
const marker, encodedMarker = "vault-marker", "dmF1bHQtbWFya2Vy"

// The parts share one hcpd, because its start costs more than they do.
func TestVaultProtocol(t *testing.T) {
	t.Parallel()
	l := startListener(t)
	l.owner = l.logIn(t, "owner", "project-owner", "") // --dev prints its own token.
	l.owner.run(t, sharedSteps()...)
	l.owner.run(t,
		step{"PUT transit/keys/app", "", 200, ""},
		step{"PUT kv/data/app/db", `{"data":{"password":"` + marker + `"}}`, 200, ""})
	t.Run("Refusals", l.testRefusals)
	t.Run("Mapping", l.testMapping)
	t.Run("Roles", l.testRoles)
	t.Run("Audit", l.testAudit)
	t.Run("Races", l.testRaces)
	if !l.Stop() {
		t.Fatal("hcpd did not stop while a client had a connection")
	}
	for _, secret := range []string{marker, encodedMarker, l.owner.token} {
		if strings.Contains(l.Log(), secret) {
			t.Errorf("the log has %.20s", secret)
		}
	}
	l.Restart()
	l.owner.run(t, step{"GET kv/data/app/db", "", 200, marker})
}

func (l listener) testRefusals(t *testing.T) {
	unimplemented := func(request, name, value string) step {
		return step{request, `{"` + name + `":` + value + `}`, 400, `does not implement the parameter \\"` + name}
	}
	l.owner.run(t,
		unimplemented("PUT transit/keys/new", "derived", "true"),
		unimplemented("PUT transit/keys/new", "exportable", `"true"`),
		unimplemented("PUT transit/keys/app/config", "min_decryption_version", "2"),
		unimplemented("PUT transit/encrypt/app", "context", `"YQ=="`),
		unimplemented("PUT transit/encrypt/app", "key_version", "1"),
		unimplemented("PUT transit/sign/ed", "prehashed", "true"),
		unimplemented("PUT transit/sign/ed", "hash_algorithm", `"sha2-512"`),
		unimplemented("PUT kv/metadata/app/db", "delete_version_after", `"1h"`),
		step{"PUT transit/sign/ed/sha2-512", `{"input":"YQ=="}`, 400, "only the hash algorithm sha2-256"},
		step{"PUT transit/keys/new", `{"type":"rsa-2048"}`, 400, "type"},
		step{"PUT transit/keys/new", `{"auto_rotate_period":"1h"}`, 400, "whole number of days"},
		step{"PUT transit/encrypt/new", `{"plaintext":"` + encodedMarker + `"}`, 400, "no such key"},
		step{"GET transit/keys/new", "", 404, noMessage},
		step{"PUT transit/encrypt/app", `{"batch_input":[{"plaintext":"","nonce":"YQ=="}]}`, 400, "nonce"},
		step{"PUT transit/encrypt/app", `{"batch_input":[{"plaintext":""}],"associated_data":"YQ=="}`, 400, "in each item"},
		step{"PUT transit/encrypt/app", `{"batch_input":[` + strings.Repeat("{},", 250) + `{}]}`, 400, "1 to 250"},
		step{"PUT transit/encrypt/app", `{"plaintext":"` + strings.Repeat("A", 90_000) + `"}`, 400, "the limit is 65536"},
		step{"PUT transit/keys/app/trim", "", 405, "unsupported operation"},
		step{"GET transit/export/encryption-key/app", "", 404, "unsupported path"},
		step{"PUT kv/config", `{"cas_required":true}`, 405, "unsupported operation"},
		step{"PUT kv/data/a", `{"data":"` + marker, 400, "must be a JSON object"},
		step{"PUT kv/data/a", `{"data":{}} {}`, 400, "must be a JSON object"},
		step{"PUT kv/data/a", `[]`, 400, "must be a JSON object"},
		step{"PUT kv/data/a:b", `{"data":{}}`, 400, "colon"},
		step{"PUT kv/data/a%20/b", `{"data":{}}`, 400, "white space"},
		step{"PUT kv/data/a//b", `{"data":{}}`, 400, "empty segment"},
		step{"PUT kv/data/app/db", `{"data":{},"options":{"cas":""}}`, 400, "cas must be a whole number"},
		step{"PUT kv/data/app/db", `{"data":{},"options":{"ttl":5}}`, 400, "ttl"},
		step{"PATCH kv/data/app/db", strings.Repeat(`{"data":`, 40) + "1" + strings.Repeat("}", 40), 400, "32 levels"})
	l.owner.with("X-Vault-Namespace", "team").run(t, step{"GET kv/data/app/db", "", 400, "namespaces"})
	l.owner.with("X-Vault-Wrap-TTL", "60s").run(t, step{"GET kv/data/app/db", "", 400, "response wrapping"})
	l.owner.with("Content-Type", "application/json").run(t, step{"PATCH kv/data/app/db", `{"data":{}}`, 415, "merge-patch"})
}

func (l listener) testMapping(t *testing.T) {
	const exact = `{"n":12345678901234567890.10}`
	succeed(t, l.P.Post("/secrets", "", map[string]string{"name": "native:text", "value": "[1]"}), nil)
	succeed(t, l.P.Post("/secrets", "", map[string]string{"name": "native:bytes", "value_base64": "/w=="}), nil)
	// PF6: a JSON object with a byte order mark was read as one value.
	succeed(t, l.P.Post("/secrets", "", map[string]string{"name": "native:marked", "value": "\ufeff{\"user\":\"app\"}"}), nil)
	l.owner.run(t,
		step{"GET kv/data/native/text", "", 200, `"data":{"value":"\[1\]"}`},
		step{"GET kv/data/native/bytes", "", 200, `"data":{"value_base64":"/w=="}`},
		step{"GET kv/data/native/marked", "", 200, `"data":{"user":"app"}`},
		step{"PUT kv/data/native/exact", `{"data":` + exact + `}`, 200, ""},
		step{"PATCH kv/data/native/exact", `{"data":{"other":null}}`, 200, ""},
		step{"GET kv/data/native/exact", "", 200, exact})
	var stored v1.SecretValue
	succeed(t, l.P.Get("/secrets/native:exact/value"), &stored)
	if stored.Value != exact {
		t.Errorf("the native API reads %s, want %s", stored.Value, exact)
	}
	l.owner.run(t, step{"GET kv/data/" + stored.ID, "", 400, "ID"}, step{"DELETE kv/metadata/native/exact", "", 204, ""})
	succeed(t, l.P.Post("/deleted-secrets/"+stored.ID+"/undelete", "", nil), nil)
	l.owner.run(t, step{"GET kv/data/native/exact", "", 200, exact})

	var sealed v1.Ciphertext
	succeed(t, l.P.Post("/keys", "", map[string]string{"name": "native"}), nil)
	succeed(t, l.P.Post("/keys/native/encrypt", "", v1.Encrypt{Plaintext: encodedMarker}), &sealed)
	item := `{"ciphertext":"` + sealed.Ciphertext + `"}`
	l.owner.run(t, step{"PUT transit/decrypt/native", item, 200, encodedMarker})
	succeed(t, l.P.Post("/keys/native/disable", "", nil), nil)
	l.owner.run(t, step{"PUT transit/decrypt/native", `{"batch_input":[` + item + `]}`, 400, `^{"errors":.*is disabled.*hcpctl key enable`})
}

func (l listener) testRoles(t *testing.T) {
	denied := func(request, body string) step { return step{request, body, 403, "permission denied"} }
	for _, token := range []string{"", "hvs.wrong", l.Ready.OtherToken, l.Ready.OpsToken} {
		vaultClient{url: l.owner.url, token: token}.run(t,
			denied("GET kv/data/app/db", ""), denied("LIST kv/metadata", ""), denied("DELETE kv/metadata/app/db", ""),
			denied("GET kv/config", ""), denied("PUT transit/encrypt/app", `{"plaintext":""}`))
	}
	anonymous := vaultClient{url: l.owner.url}
	anonymous.run(t, step{"POST /auth/approle/login", `{"role_id":"any","secret_id":"wrong"}`, 400, "invalid role or secret ID"})
	anonymous.with("Authorization", "Bearer "+l.owner.token).run(t, step{"GET kv/data/app/db", "", 200, marker})
	l.logIn(t, "viewer", "project-viewer", "").run(t,
		step{"GET kv/metadata/app/db", "", 200, ""}, denied("GET kv/data/app/db", ""), denied("GET kv/subkeys/app/db", ""))
	l.logIn(t, "reader", "project-operator", "secret/app:db").run(t,
		step{"GET /sys/internal/ui/mounts/demo/kv/app/db", "", 200, ""},
		step{"GET kv/data/app/db", "", 200, marker},
		step{"GET kv/data/a", "", 404, noMessage},
		denied("PUT kv/data/app/db", `{"data":{}}`), denied("PUT kv/data/a", `{"data":{}}`), denied("LIST kv/metadata", ""),
		denied("DELETE kv/data/a", ""), denied("DELETE kv/metadata/a", ""), denied("PUT kv/destroy/a", `{"versions":[1]}`),
		step{"POST /auth/token/revoke-self", "", 204, ""},
		denied("GET kv/data/app/db", ""))
}

func (l listener) testAudit(t *testing.T) {
	const source = "192.0.2.7" // It is only a header, as a trusted proxy would send it.
	read := l.owner.with("X-Forwarded-For", source).run(t, step{"GET kv/data/app/db", "", 200, marker})[0]
	var rows v1.Page[hcp.AuditRecord]
	succeed(t, l.Ops.Get("/v1/ops/audit?request_id="+read.field("request_id")), &rows)
	if len(rows.Items) != 1 || rows.Items[0].Action != "secret.read_value" || rows.Items[0].Source != source ||
		string(rows.Items[0].RequestID) != read.requestID {
		t.Errorf("the audit log has %+v", rows.Items)
	}
}

func (l listener) testRaces(t *testing.T) {
	const clients = 8
	race := func(request, body string) int {
		var wg sync.WaitGroup
		var accepted atomic.Int32
		for i := range clients {
			wg.Go(func() {
				if a := l.owner.send(t, request, fmt.Sprintf(body, i)); a.status == http.StatusOK {
					accepted.Add(1)
				} else if !strings.Contains(a.text, "check-and-set") {
					t.Errorf("%s: %d %s", request, a.status, a.text)
				}
			})
		}
		wg.Wait()
		return int(accepted.Load())
	}
	got := [3]int{
		race("PUT kv/data/race/cas", `{"data":{"n":%d},"options":{"cas":0}}`),
		race("PUT kv/data/race/any", `{"data":{"n":%d}}`),
		race("PATCH kv/data/race/any", `{"data":{"k%d":1}}`),
	}
	if want := [3]int{1, clients, clients}; got != want {
		t.Errorf("accepted %v of the first writes with cas=0, of those without, and of the patches; want %v", got, want)
	}
	l.owner.run(t, step{"GET kv/data/race/any", "", 200, fmt.Sprintf(`("k\d":1,){%d}.*"version":%d}`, clients, 2*clients)})
}

func TestHcpdDoesNotStartWithoutItsListener(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("hcpd is not built with -short")
	}
	bin, err := harness.Bin()
	if err != nil {
		t.Fatal(err)
	}
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = taken.Close() }()
	for want, args := range map[string][]string{
		"is already in use":        {"--keyvault.listen", taken.Addr().String()},
		"set tls.cert and tls.key": {"config", "check", "--keyvault.listen", "0.0.0.0:8200"},
	} {
		args = append(args, "--data", t.TempDir(), "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0")
		hcpd := exec.CommandContext(t.Context(), filepath.Join(bin, "hcpd"), args...)
		hcpd.Env = harness.CleanEnv()
		if out, err := hcpd.CombinedOutput(); err == nil || !strings.Contains(string(out), want) {
			t.Errorf("hcpd %s: %v: %s", args, err, out)
		}
	}
}
