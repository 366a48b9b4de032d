package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const ordersFlags = " --vpc prod --subnet app --dns-zone shop --flavor small --storage-gib 1"

// omits fails the test if a text has a secret.
func (n kindsNode) omits(text, secret string) {
	n.t.Helper()
	if strings.Contains(text, secret) {
		n.t.Errorf("the secret %q is in:\n%s", secret, text)
	}
}

func TestTheCLIHasNestedFieldsVerbsAndReads(t *testing.T) {
	n, _ := startTrial(t)
	n.ok("datastore create --help", `--access '{"cidrs":\["10.0.0.0/8"\]}'`, "an object with cidrs", "--password-file")
	n.refused("datastore create orders --access [1]"+ordersFlags, "--access must be an object with cidrs")
	n.refused("datastore create orders --access {cidrs:["+ordersFlags, "--access is not valid JSON or YAML")
	n.refused(`datastore create orders --access {"cidr":[]}`+ordersFlags, "cidr")
	n.ok(`datastore create orders --access {"cidrs":["10.0.0.0/8"]}`+ordersFlags, `NAME +STATE +PHASE`, `orders +active +available`)

	file := filepath.Join(t.TempDir(), "access.yaml")
	if err := os.WriteFile(file, []byte("cidrs:\n  - 10.1.0.0/16\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	n.ok("datastore update orders --jq .resource.access.cidrs[] --access "+file, `(?m)^10.1.0.0/16$`)
	n.run(true, "cidrs: [10.2.0.0/16]", "datastore update orders --access -")

	n.ok("datastore failover --help", "failover my-datastore --member m1", "available, degraded, error")
	n.refused("datastore failover orders", "requires --member")
	n.refused("datastore failover orders --member m9", "no such member")
	n.ok("datastore failover orders --member m1", `orders +active +\S+ +m1`)
	n.await(func() string { return n.ok("datastore describe orders") }, "m1    primary")
	n.ok("datastore describe orders", `Access CIDRs: +10.2.0.0/16`, `Phase: +available`, `Member status:\nNAME +ROLE +HEALTH\n`)
	n.ok("datastore update orders --unset access.cidrs --jq .resource.access", `(?m)^null$`)

	n.ok("datastore connection orders", `URI: +postgres://admin:`)
	n.ok("datastore connection orders -o csv", `postgres://admin:`)
	n.refused("datastore connection unknown", "no such datastore")
	n.ok("kinds --all -o name", `(?m)^vm$`)
}

func TestTheCLIShowsASecretOnceAndReadsOneFromAFile(t *testing.T) {
	n, _ := startTrial(t)
	create := "datastore create orders --idempotency-key k" + ordersFlags
	n.omits(n.ok("datastore create orders --dry-run"+ordersFlags), "PASSWORD")
	shown := regexp.MustCompile(`PASSWORD=(\w+)`).FindStringSubmatch(n.ok(create, "Store the secret now"))
	if shown == nil {
		t.Fatal("the create has not printed the password")
	}
	n.ok("datastore connection orders --jq .uri", "^postgres://admin:"+shown[1]+"@orders\n$")
	n.omits(n.ok(create, "cannot be shown again", "update --password-file"), shown[1])
	n.ok("datastore create second -o json"+ordersFlags, `"password": "\w+"`)
	n.run(false, "", "datastore create failing"+strings.Replace(ordersFlags, "small", "unknown", 1), `PASSWORD=\w+`)

	n.omits(n.run(true, "chosen\n", "datastore update orders --password-file - -o json"), "chosen")
	n.ok("datastore connection orders --jq .uri", "admin:chosen@")
	n.omits(n.run(false, "", "datastore update orders --password-file typed-by-mistake", "does not exist"), "typed-by-mistake")
	n.run(false, "\n", "datastore update orders --password-file -", "the secret is empty")
	n.refused("datastore update orders --password-file - --access -", "only one of")
	n.refused("datastore update orders --unset password", "must be an optional field")
}

func TestTheCLIProtectsVolumes(t *testing.T) {
	n, _ := startTrial(t)
	n.ok("volume create data --size-gib 1 --protect")
	n.refused("volume delete data --yes", "deletion protection")
	n.refused("volume update data --protect --no-protect", "mutually exclusive")
	n.ok("volume update data --no-protect")
	n.ok("volume delete data --yes")
}
