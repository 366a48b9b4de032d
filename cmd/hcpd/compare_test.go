package main

import (
	"encoding/base64"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/sshkeys"
	"github.com/lotuscloud/hcp/internal/engine/kind"
)

// CV14: apply and diff said "No changes" after a secret's value or a VM's user data had changed.
func TestManifestsCompareWriteOnlyFields(t *testing.T) {
	t.Parallel()
	ready, _ := start(t, filepath.Join(t.TempDir(), "data"), "--dev")
	v := vaultCLI{t, ready}
	const diff = "diff -f - --detailed-exitcode"
	differs := func(manifest, text string) {
		t.Helper()
		if out := v.run(hcp.ExitChanges, "", manifest, diff); !strings.Contains(out, text) || strings.Contains(out, vaultMark) {
			t.Errorf("the diff must have %q and no value:\n%s", text, out)
		}
	}

	secret := func(spec string) string {
		return "{apiVersion: hcp/v1, kind: Secret, metadata: {name: pw}, spec: {" + spec + "}}"
	}
	v.ok(secret("value: old"), "apply -f -", "created")
	v.ok(secret("value_base64: "+base64.StdEncoding.EncodeToString([]byte("old"))), diff, "No changes")
	differs(secret("value: "+vaultMark), "value: differs")
	v.ok(secret("value: "+vaultMark), "apply -f -", "")
	v.prints("old", "", "secret value pw") // An apply brought back a value that had been rotated and destroyed.
	for range 2 {
		v.ok(secret("value: "+vaultMark), "apply -f - --update-secrets", "")
		v.prints("2\n", "", "secret get pw --jq .latest_version")
	}
	v.prints(vaultMark, "", "secret value pw")
	v.ok("", "secret delete-version pw --version 2", "")
	differs(secret("value: "+vaultMark), "the latest version is deleted")
	v.ok(secret("value: "+vaultMark), "apply -f - --update-secrets", "")
	v.prints("2\n", "", "secret get pw --jq .latest_version")

	vm := func(spec string) string {
		return "{apiVersion: hcp/v1, kind: VM, metadata: {name: k}, spec: {image: tiny, flavor: tiny, " + spec + "}}"
	}
	const one, two = `user_data: "#!/bin/sh\necho one"`, `user_data: "#!/bin/sh\necho ` + vaultMark + `"`
	v.ok(vm(one), "apply -f -", "created")
	v.ok(vm(one), diff, "No changes")
	differs(vm(two), "user_data: differs")
	differs(vm(fmt.Sprintf("ssh_keys: [%q]", sshkeys.Kind().Example["public_key"])), "ssh_keys: differs")
	v.run(0, "only a new VM gets it", vm(two+", description: new"), "apply -f - -o json")
	v.prints("new\n", "", "vm get k --jq .description")
}

func TestOnlyWhoMayReadAValueCanCompareIt(t *testing.T) {
	runInLab(t, func(_ *restorable, l *lab) {
		p := l.newProject()
		l.ok("POST", p.path+"/secrets", kind.Body{"name": "pw", "value": "right"})
		l.ok("POST", p.path+"/vms", kind.Body{"name": "k", "image": "tiny", "flavor": "tiny", "user_data": "right"})
		for _, guess := range []string{"right", "wrong"} {
			got := l.sendAs(l.OtherToken, guess, "POST", p.path+"/secrets/pw/compare", kind.Body{"secrets": kind.Body{"value": guess}})
			l.expect(got.resource["code"] == "FORBIDDEN", "a viewer's guess of a secret: %s", got.text)
			got = l.sendAs(l.OtherToken, guess, "POST", p.path+"/vms/k/compare", kind.Body{"user_data": guess})
			l.expect(strings.Contains(got.text, `"result":"unknown"`), "a viewer's guess of user data: %s", got.text)
		}
	})
}

// checkComparison expects the example's secrets to compare as equal, and other values as different.
func checkComparison(p *project, v variant) {
	for _, f := range v.Fields {
		value, isInExample := v.Example[f.Name].(string)
		if !f.Secret || !isInExample {
			continue
		}
		r := p.target(v.Name, p.unique(v.Kind, "subject"))
		for given, results := range map[string][]string{value: {"equal"}, "b3RoZXIgdmFsdWU=": {"updatable", "fixed"}} {
			got := p.ok("POST", r.path+"/compare", kind.Body{"secrets": kind.Body{f.Name: given}}).text
			has := func(result string) bool { return strings.Contains(got, `"result":"`+result+`"`) }
			p.expect(slices.ContainsFunc(results, has), "the comparison of %s is %s, want one of %v", f.Name, got, results)
		}
	}
}

// A volume has no generic routes, so the plan took it for something that may go with the earlier deletes.
func TestAManifestsDeleteSeesAUseByAnIndependentVolume(t *testing.T) {
	t.Parallel()
	ready, _ := start(t, filepath.Join(t.TempDir(), "data"), "--dev")
	v := vaultCLI{t, ready}
	const manifest = "{apiVersion: hcp/v1, kind: VaultKey, metadata: {name: disks}, spec: {}}\n---\n" +
		"{apiVersion: hcp/v1, kind: VM, metadata: {name: k}, spec: {image: tiny, flavor: tiny}}"
	v.ok(manifest, "apply -f -", "created")
	v.ok("", "volume create data --size-gib 1 --key disks", "")
	for _, command := range []string{"delete -f - --dry-run", "delete -f - --yes"} {
		v.run(hcp.ExitConflict, "in use by volume data, which this plan keeps", manifest, command)
	}
	v.ok("", "vm get k", "k")
}
