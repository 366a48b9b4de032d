package admission_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

const publicKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIL/jJTw3QbABpdweXKOcmTq/eknzF47gImZ9xtpWNoDv alice"

func (f *fixture) storeKey(project hcp.Project, name string) string {
	r := f.request("ssh-key", "create", "", fmt.Sprintf(`{"name":%q,"public_key":%q}`, name, publicKey))
	r.Project = project.ID
	return string(f.accepted(r).VM)
}

func (f *fixture) createWithKey(name, entry string) resource.Request {
	return f.request("vm", "create", "", fmt.Sprintf(`{"name":%q,"image":"debian","flavor":"small","ssh_keys":[%q]}`, name, entry))
}

func TestAVMCopiesAStoredKey(t *testing.T) {
	f := newFixture(t)
	id := f.storeKey(f.project, "café laptop")
	f.storeKey(f.project, "ssh-rsa old")
	for i, entry := range []string{"café laptop", "cafe\u0301 laptop", id, hcp.LRNOfResource("ssh-key", f.project.ID, id), "ssh-rsa old", publicKey} {
		f.accepted(f.createWithKey(fmt.Sprint("web-", i), entry))
		if got := f.last().Create.VM.SSHKeys; !slices.Equal(got, []string{publicKey}) {
			t.Errorf("%s: the VM has the keys %q", entry, got)
		}
	}
	f.accepted(f.request("ssh-key", "delete", id, ""))
	_ = f.refused(f.createWithKey("late", "café laptop"), "invalid_ssh_key")
	_ = f.refused(f.createWithKey("late", id), "invalid_ssh_key")
}

func TestAnUnknownKeyIsRejectedWithoutBeingQuoted(t *testing.T) {
	f := newFixture(t)
	foreign := f.storeKey(f.other, "theirs")
	const both = "no stored SSH key with this name or ID, and it is not an SSH public key"
	for entry, want := range map[string]string{
		"theirs": both, foreign: both, hcp.LRNOfResource("ssh-key", f.other.ID, foreign): both, "lrn:broken": both,
		"c2VjcmV0/c2VjcmV0": both,
		publicKey[:50]:      "the key is truncated",
		"-----BEGIN OPENSSH PRIVATE KEY-----\nc2VjcmV0": "it is a private key",
	} {
		e := f.refused(f.createWithKey("web", entry), "invalid_ssh_key")
		if !strings.Contains(e.Message, want) || strings.Contains(fmt.Sprint(e.Message, e.Hint, e.Fields, e.Details), entry) {
			t.Errorf("%q: got %q, want %q", entry, e.Message, want)
		}
	}
}

func TestAnUpdateCanRepeatAKeyInAnotherForm(t *testing.T) {
	f := newFixture(t)
	id, blob := f.storeKey(f.project, "a"), strings.Fields(publicKey)[1]
	update := func(key string) resource.Request {
		return f.request("ssh-key", "update", id, fmt.Sprintf(`{"public_key":%q}`, key))
	}
	for _, key := range []string{publicKey + "\r\n", "ssh-ed25519\t" + blob, publicKey + "@laptop",
		"---- BEGIN SSH2 PUBLIC KEY ----\n" + blob + "\n---- END SSH2 PUBLIC KEY ----\n"} {
		if body := string(f.accepted(update(key)).Body); !strings.Contains(body, `"`+publicKey+`"`) {
			t.Errorf("%q changed the stored key: %s", key, body)
		}
	}
	_ = f.refused(update(strings.Replace(publicKey, "NoDv", "NoDw", 1)), "immutable")
}

func TestAProjectWithoutAQuotaHasALimitedNumberOfKeys(t *testing.T) {
	f := newFixture(t)
	for i := range admission.MaxWithoutQuota {
		f.storeKey(f.project, fmt.Sprint("key-", i))
	}
	_ = f.refused(f.request("ssh-key", "create", "", fmt.Sprintf(`{"name":"more","public_key":%q}`, publicKey)), "quota_exceeded")
	f.accepted(f.request("ssh-key", "update", "key-0", `{"name":"first"}`))
	f.storeKey(f.other, "more")
	must(t, f.Store.Commit(t.Context(), persistence.Commit{Limits: []persistence.LimitChange{{
		Subject: hcp.QuotaSubject{Scope: hcp.QuotaProject, ID: string(f.project.ID)}, Resource: "ssh_keys", Limit: hcp.LimitOf(2000)}}}))
	f.storeKey(f.project, "more")
}
