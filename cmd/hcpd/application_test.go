package main

import (
	"os"
	"regexp"
	"testing"
)

// applyExample returns the manifest of the example application, which it has applied.
func applyExample(n vpcTenant) string {
	file, err := os.ReadFile("../../deploy/examples/application/application.yaml")
	n.must(err)
	manifest := os.Expand(string(file), func(string) string { return "registry.test/some-value" })
	n.run(true, manifest, "apply -f -")
	return manifest
}

func archiveOfShop(n vpcTenant) string {
	return regexp.MustCompile(`shop-\w+`).FindString(n.ok("database-archive list"))
}

func TestTheExampleApplicationIsDeletedWholeOrNotAtAll(t *testing.T) {
	n := newVPCTenant(t)
	manifest := applyExample(n)
	n.ok("queue send orders teapot")
	n.run(false, manifest, "delete -f - --dry-run", "orders still has messages")
	n.run(false, manifest, "delete -f - --yes", "orders still has messages")
	n.run(true, manifest, "diff -f - --detailed-exitcode", "13 up to date")

	n.ok("queue purge orders --yes")
	n.run(true, manifest, "delete -f - --dry-run", "deleting the logical database shop drops its data")
	n.run(true, manifest, "delete -f - --yes")
	archive := archiveOfShop(n)
	n.run(true, manifest, "apply -f -", "has left the archive "+archive+", but this one starts empty")
	n.omits(n.ok("database create sho --engine postgres --subnet shop --flavor small --storage-gib 1 --dry-run"), "starts empty")
}

func TestAnApplyWarnsOfADatabaseThatHasLostItsArchive(t *testing.T) {
	n := newVPCTenant(t)
	manifest := applyExample(n)
	n.ok("database-archive delete --force --yes " + archiveOfShop(n))
	n.await(func() string { return n.ok("database get shop -o json") }, "not_backed_up")
	n.run(true, manifest, "apply -f -", "Database shop has the condition not_backed_up", "13 up to date")
	n.omits(n.ok("database explain shop"), "delete the database")
}
