package main

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/persistence"
)

const demoProject = "/v1/projects/demo"

func toBase64(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }

// runInLab fails the test with the findings of a scenario.
func runInLab(t *testing.T, scenario func(n *restorable, l *lab)) {
	t.Parallel()
	n := startRestorable(t)
	for _, finding := range n.lab.collect(func() { scenario(n, n.lab) }) {
		t.Error(finding)
	}
}

func (l *lab) expectRefusal(reason, method, path string, body kind.Body) reply {
	got := l.send(method, path, body)
	l.expect(got.refusal == reason, "%s %s is not refused with %q: %s", method, path, reason, got.text)
	return got
}

func (l *lab) encrypt(keyPath, plaintext string) kind.Body {
	return kind.Body{"ciphertext": l.ok("POST", keyPath+"/encrypt", kind.Body{"plaintext": toBase64(plaintext)}).resource["ciphertext"]}
}

func TestKeysEncryptOnlyForTheirProject(t *testing.T) {
	runInLab(t, func(_ *restorable, l *lab) {
		const key = demoProject + "/keys/app"
		foreign := l.newProject().path
		l.ok("POST", demoProject+"/keys", kind.Body{"name": "app"})
		l.ok("POST", foreign+"/keys", kind.Body{"name": "app"})
		old := l.encrypt(key, "text")
		l.expectRefusal("wrong_key", "POST", foreign+"/keys/app/decrypt", old)
		l.expectRefusal("too_large", "POST", key+"/encrypt", kind.Body{"plaintext": toBase64(strings.Repeat("x", 64<<10+1))})
		l.expectRefusal("not_base64", "POST", key+"/encrypt", kind.Body{"plaintext": "plain text"})

		l.ok("POST", key+"/rotate", nil)
		rewrapped := l.ok("POST", key+"/rewrap", old).resource
		opened := l.ok("POST", key+"/decrypt", kind.Body{"ciphertext": rewrapped["ciphertext"]}).resource
		l.expect(opened["plaintext"] == toBase64("text") && opened["version"] == 2.0, "the rewrapped ciphertext gives %v", opened)

		dataKey := l.ok("POST", key+"/data-key", nil).resource
		opened = l.ok("POST", key+"/decrypt", kind.Body{"ciphertext": dataKey["ciphertext"]}).resource
		l.expect(opened["plaintext"] == dataKey["plaintext"] && len(fmt.Sprint(opened["plaintext"])) == 44, "the data key gives %v", opened)
		blind := l.ok("POST", key+"/data-key", kind.Body{"without_plaintext": true, "bits": 512}).resource
		l.expect(blind["plaintext"] == nil, "a data key without plaintext is %v", blind)

		l.expectRefusal("in_use", "DELETE", "/v1/ops"+strings.TrimPrefix(foreign, "/v1"), nil)
	})
}

func TestNothingSilentlyReplacesOrStrandsADeletedKey(t *testing.T) {
	runInLab(t, func(n *restorable, l *lab) {
		p := l.newProject()
		l.hcpctlOK(p.name, "", "key create k")
		l.hcpctlOK(p.name, "", "key delete k --yes")
		manifest := "{apiVersion: hcp/v1, kind: VaultKey, metadata: {name: k}, spec: {}}"
		n.match("apply", l.hcpctlOK(p.name, manifest, "apply --yes -f -").all, []string{"not the deleted one"})
		l.hcpctlOK(p.name, "", "key delete k --yes")
		l.expectRefusal("has_deleted", "DELETE", "/v1/ops/projects/"+p.name, nil)
		n.ok("ops project delete " + p.name + " --force --dry-run")
	})
}

func TestAnApplicationUsesOnlyItsOwnKeyAndSecret(t *testing.T) {
	runInLab(t, func(n *restorable, l *lab) {
		for _, name := range []string{"own", "other"} {
			l.ok("POST", demoProject+"/keys", kind.Body{"name": name})
			l.ok("POST", demoProject+"/secrets", kind.Body{"name": name, "value": "of " + name})
		}
		n.ok("ops system self-service enable")
		n.ok("service-account create app")
		n.ok("member add sa:app project-operator --resource key/own")
		n.ok("member add sa:app project-operator --resource secret/own")
		accessKey := l.ok("POST", demoProject+"/service-accounts/app/keys", nil).resource["access_key"]
		app := fmt.Sprint(l.ok("POST", "/v1/token", kind.Body{"access_key": accessKey}).resource["token"])
		text := kind.Body{"plaintext": toBase64("text")}
		for _, c := range []struct {
			token, method, path string
			body                kind.Body
			want                string
		}{
			{app, "GET", "/secrets/own/value", nil, ""},
			{app, "GET", "/secrets/other/value", nil, "not_found"},
			{app, "POST", "/secrets/own/put", kind.Body{"value": "x"}, "missing_role"},
			{app, "GET", "/deleted-secrets", nil, "missing_role"},
			{app, "POST", "/keys/own/encrypt", text, ""},
			{app, "POST", "/keys/other/encrypt", text, "not_found"},
			{app, "POST", "/keys/own/disable", nil, "missing_role"},
			{l.OtherToken, "GET", "/secrets/own", nil, ""},
			{l.OtherToken, "GET", "/secrets/own/value", nil, "missing_role"},
			{l.OtherToken, "POST", "/keys/own/decrypt", l.encrypt(demoProject+"/keys/own", "text"), "missing_role"},
		} {
			got := l.sendAs(c.token, rand.Text(), c.method, demoProject+c.path, c.body)
			l.expect(got.refusal == c.want, "%s %s is not refused with %q: %s", c.method, c.path, c.want, got.text)
		}
		reads := l.ok("GET", demoProject+"/audit?action=secret.read_value", nil).resource["items"].([]any)
		isRead := func(row any) bool {
			r := row.(map[string]any)
			return r["result"] == "ok" && strings.HasPrefix(fmt.Sprint(r["actor"]), "sa:app") && strings.Contains(fmt.Sprint(r["target"]), "secret_")
		}
		l.expect(len(reads) == 3 && slices.ContainsFunc(reads, isRead), "the audit log has the reads %v", reads)
	})
}

func TestAVolumeWithAKeyNeedsTheActionsOfTheKey(t *testing.T) {
	runInLab(t, func(n *restorable, l *lab) {
		l.ok("POST", demoProject+"/keys", kind.Body{"name": "k"})
		n.ok("ops role set storage vm.create_volume key.encrypt")
		n.ok("ops role-binding create other@local storage --in-project demo")
		create := func(body kind.Body) reply {
			return l.sendAs(l.OtherToken, rand.Text(), "POST", demoProject+"/volumes", body)
		}
		plain, encrypted := create(kind.Body{"name": "a", "size_gib": 1}), create(kind.Body{"name": "b", "size_gib": 1, "key": "k"})
		l.expect(plain.refusal == "", "a plain volume is refused: %s", plain.text)
		l.expect(encrypted.refusal != "" && strings.Contains(encrypted.text, "key.decrypt"), "the response is %s", encrypted.text)
	})
}

func TestEncryptedVolumesWaitForTheirFormat(t *testing.T) {
	n := newVPCTenant(t)
	n.ok("key create k")
	n = n.withStore(true, func(store persistence.Store) { n.disableFormats(store, hcp.FormatEncryptedVolumes) })
	n.refused("volume create data --size-gib 1 --key k", "encrypted volumes cannot be used")
	n.ok("volume create data --size-gib 1")
}

func TestConcurrentWritersLoseNoVersion(t *testing.T) {
	runInLab(t, func(n *restorable, l *lab) {
		const writers, secret, key = 8, demoProject + "/secrets/s", demoProject + "/keys/k"
		l.ok("POST", demoProject+"/secrets", kind.Body{"name": "s"})
		l.ok("POST", demoProject+"/keys", kind.Body{"name": "k"})
		var versions [writers]v1.Secret
		var sealed [writers]v1.Ciphertext
		var all sync.WaitGroup
		for i := range writers {
			all.Go(func() {
				put, _ := n.request(http.StatusOK, "POST", secret+"/put", fmt.Sprintf(`{"value":"%d"}`, i))
				n.request(http.StatusOK, "POST", key+"/rotate", "")
				encrypted, _ := n.request(http.StatusOK, "POST", key+"/encrypt", `{"plaintext":"aGk="}`)
				if json.Unmarshal([]byte(put), &versions[i]) != nil || json.Unmarshal([]byte(encrypted), &sealed[i]) != nil {
					t.Errorf("got %s and %s", put, encrypted)
				}
			})
		}
		all.Wait()
		for i := range writers {
			got := l.ok("GET", fmt.Sprint(secret, "/value?version=", versions[i].LatestVersion), nil).resource["value"]
			l.expect(got == fmt.Sprint(i), "version %d is %v, not %d", versions[i].LatestVersion, got, i)
			l.ok("POST", key+"/decrypt", kind.Body{"ciphertext": sealed[i].Ciphertext})
		}
		l.expect(l.ok("GET", key, nil).resource["latest_version"] == float64(writers+1), "a rotation is missing")
	})
}

func TestOperatorsLearnWhatARestoreHasSetBack(t *testing.T) {
	runInLab(t, func(n *restorable, l *lab) {
		const rotated, revived = demoProject + "/keys/rotated", demoProject + "/keys/revived"
		for _, name := range []string{"rotated", "revived", "deleted"} {
			l.ok("POST", demoProject+"/keys", kind.Body{"name": name})
		}
		l.ok("POST", demoProject+"/secrets", kind.Body{"name": "password", "value": "old"})
		l.ok("DELETE", demoProject+"/keys/deleted", nil)
		kept := l.encrypt(rotated, "kept")
		n.takeBackup()
		l.ok("POST", rotated+"/rotate", nil)
		lost := l.encrypt(rotated, "lost")
		l.ok("POST", revived+"/disable", nil)
		n.restore()

		l.ok("POST", rotated+"/decrypt", kept)
		l.expectRefusal("wrong_key", "POST", rotated+"/decrypt", lost)
		l.ok("POST", revived+"/disable", nil)
		l.expectRefusal("observe_mode", "POST", revived+"/enable", nil)
		l.expectRefusal("observe_mode", "POST", "/v1/ops/restored-keys/acknowledge", nil)
		n.resume()

		l.ok("POST", demoProject+"/keys", kind.Body{"name": "newer"})
		l.ok("POST", rotated+"/rotate", nil)
		refusal := l.expectRefusal("wrong_key", "POST", rotated+"/decrypt", lost)
		l.expect(strings.Contains(refusal.text, "restored from a backup"), "the error does not mention a restore: %s", refusal.text)
		var listed []string
		for _, item := range l.ok("GET", "/v1/ops/restored-keys", nil).resource["items"].([]any) {
			i := item.(map[string]any)
			listed = append(listed, fmt.Sprint(i["name"], " ", i["state"], " ", i["version"]))
		}
		slices.Sort(listed)
		want := []string{"deleted deleted 1", "password enabled 1", "revived disabled 1", "rotated enabled 1"}
		l.expect(slices.Equal(listed, want), "the restored keys are %q, not %q", listed, want)
		isReported := func() bool { return strings.Contains(l.ok("GET", "/v1/ops/system", nil).text, "keys_restored") }
		l.expect(isReported(), "the status does not report the restored keys")
		l.expect(strings.Contains(l.ok("GET", rotated+"/explain", nil).text, "database_restored"), "the owner is not told")
		l.ok("POST", "/v1/ops/restored-keys/acknowledge", nil)
		l.expect(!isReported(), "the status still reports the restored keys")
	})
}

func TestAPlaintextIsStoredNowhere(t *testing.T) {
	runInLab(t, func(n *restorable, l *lab) {
		const secret, key = demoProject + "/secrets/s", demoProject + "/keys/k"
		marker := rand.Text() + "!" // Its length is a multiple of three, so its base64 is the same in any longer text.
		traces := filepath.Join(t.TempDir(), "traces")
		l.must(l.stop())
		l.start("--trace.file", traces)
		l.ok("POST", demoProject+"/subscriptions", kind.Body{"name": "all", "target": l.hookURL, "event_types": []string{"*"}})
		l.ok("POST", demoProject+"/keys", kind.Body{"name": "k"})
		l.ok("POST", demoProject+"/secrets", kind.Body{"name": "s", "value": marker})
		l.ok("POST", secret+"/put", kind.Body{"value_base64": toBase64(marker)})
		l.ok("GET", secret+"/value", nil)
		l.ok("POST", key+"/decrypt", l.encrypt(key, marker))
		places := map[string]string{
			"a refused put":        l.expectRefusal("version_moved", "POST", secret+"/put", kind.Body{"value": marker, "if_version": 9}).text,
			"a malformed put":      l.send("POST", secret+"/put", kind.Body{"value": []string{marker}}).text,
			"a refused encryption": l.expectRefusal("not_base64", "POST", key+"/encrypt", kind.Body{"plaintext": marker}).text,
			"a dry run":            l.ok("POST", secret+"/put?dry_run=true", kind.Body{"value": marker}).text,
		}
		l.ok("DELETE", secret, nil)
		l.await("the delete has been notified", func() bool { return strings.Contains(l.emitted.String(), "resource.deleted") })
		n.takeBackup()
		restored := filepath.Join(t.TempDir(), "restored") // The backup itself is compressed.
		restoreArgs := []string{"backup", "restore", n.backup, "--data", restored, "--key-file", filepath.Join(l.data, "hcp.key")}
		l.must(run(t.Context(), restoreArgs, nil, &l.emitted, &l.emitted))
		for _, dir := range []string{l.data, restored} {
			files, err := filepath.Glob(filepath.Join(dir, "hcp.db*"))
			l.require(err == nil && len(files) > 0, "%s has no database: %v", dir, err)
			for _, file := range files {
				content, err := os.ReadFile(file)
				l.must(err)
				places[file] = string(content)
			}
		}
		deleted, err := kind.ListDeleted(t.Context(), l.plane.store, "", "secret")
		l.require(err == nil && len(deleted) == 1, "the deleted secrets are %v, %v", deleted, err)
		row, _ := json.Marshal(deleted[0])
		places["its row"], places["the log or a notification"] = string(row), l.emitted.String()
		for _, path := range []string{"/v1/ops/history?page_size=1000", "/v1/ops/audit?page_size=1000", demoProject + "/deleted-secrets"} {
			places[path] = l.ok("GET", path, nil).text
		}
		l.must(l.stop())
		traced, err := os.ReadFile(traces)
		l.require(strings.Contains(string(traced), "/decrypt"), "the decryption was not traced: %v", err)
		places["a trace"] = string(traced)
		for place, content := range places {
			l.expect(!strings.Contains(content, marker) && !strings.Contains(content, toBase64(marker)), "the plaintext is in %s", place)
		}
	})
}
