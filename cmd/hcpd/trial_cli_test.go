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
	n.ok("database create --help", `--access '{"cidrs":\["10.0.0.0/8"\]}'`, "an object with cidrs", "--password-file")
	n.refused("database create orders --access [1]"+ordersFlags, "--access must be an object with cidrs")
	n.refused("database create orders --access {cidrs:["+ordersFlags, "--access is not valid JSON or YAML")
	n.refused(`database create orders --access {"cidr":[]}`+ordersFlags, "cidr")
	n.ok(`database create orders --access {"cidrs":["10.0.0.0/8"]}`+ordersFlags, `NAME +STATE +PHASE`, `orders +active +available`)

	file := filepath.Join(t.TempDir(), "access.yaml")
	if err := os.WriteFile(file, []byte("cidrs:\n  - 10.1.0.0/16\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	n.ok("database update orders --jq .resource.access.cidrs[] --access "+file, `(?m)^10.1.0.0/16$`)
	n.run(true, "cidrs: [10.2.0.0/16]", "database update orders --access -")

	n.ok("database failover --help", "failover my-database --member m1", "available, degraded, error")
	n.refused("database failover orders", "requires --member")
	n.refused("database failover orders --member m9", "no such member")
	n.ok("database failover orders --member m1", `orders +active +\S+ +m1`)
	n.await(func() string { return n.ok("database describe orders") }, "m1    primary")
	n.ok("database describe orders", `Access CIDRs: +10.2.0.0/16`, `Phase: +available`, `Member status:\nNAME +ROLE +HEALTH\n`)
	n.ok("database update orders --unset access.cidrs --jq .resource.access", `(?m)^null$`)

	n.ok("database connection orders", `URI: +postgres://admin:`)
	n.ok("database connection orders -o csv", `postgres://admin:`)
	n.refused("database connection unknown", "no such database")
	n.ok("kinds --all -o name", `(?m)^vm$`)
}

func TestTheCLIShowsASecretOnceAndReadsOneFromAFile(t *testing.T) {
	n, _ := startTrial(t)
	create := "database create orders --idempotency-key k" + ordersFlags
	n.omits(n.ok("database create orders --dry-run"+ordersFlags), "PASSWORD")
	shown := regexp.MustCompile(`PASSWORD=(\w+)`).FindStringSubmatch(n.ok(create, "Store the secret now"))
	if shown == nil {
		t.Fatal("the create has not printed the password")
	}
	n.ok("database connection orders --jq .uri", "^postgres://admin:"+shown[1]+"@orders\n$")
	n.omits(n.ok(create, "cannot be shown again", "update --password-file"), shown[1])
	n.ok("database create second -o json"+ordersFlags, `"password": "\w+"`)
	n.run(false, "", "database create failing"+strings.Replace(ordersFlags, "small", "unknown", 1), `PASSWORD=\w+`)

	n.omits(n.run(true, "chosen\n", "database update orders --password-file - -o json"), "chosen")
	n.ok("database connection orders --jq .uri", "admin:chosen@")
	n.omits(n.run(false, "", "database update orders --password-file typed-by-mistake", "does not exist"), "typed-by-mistake")
	n.run(false, "\n", "database update orders --password-file -", "the secret is empty")
	n.refused("database update orders --password-file - --access -", "only one of")
	n.refused("database update orders --unset password", "must be an optional field")
}

func TestTheCLIProtectsVolumes(t *testing.T) {
	n, _ := startTrial(t)
	n.ok("volume create data --size-gib 1 --protect")
	n.refused("volume delete data --yes", "deletion protection")
	n.refused("volume update data --protect --no-protect", "mutually exclusive")
	n.ok("volume update data --no-protect")
	n.ok("volume delete data --yes")
}
