package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

const (
	applyInput = "apply -f -"
	pruneInput = "apply -f - --prune -l app=x --yes"
	fullCrate  = `BigCrate box, labels: {app: x} | shelf: low, spares: [top], code: " ab ", grade: a, size_mib: 4GiB, sealed: yes, notes: {k: v}, description: d`
	lowShelf   = "Shelf low, labels: {app: x} | above: top"
	topShelf   = "Shelf top, labels: {app: x}"
)

func stockedServer(t *testing.T) *manifestServer {
	s := newManifestServer(t)
	s.hcpctl(applyInput, fullCrate, lowShelf, topShelf).expect(t, 0, "created", "size_mib: 4096")
	s.wantChanges("create top", "create low", "create box")
	return s
}

func TestApplyOfARegisteredKindIsIdempotent(t *testing.T) {
	s := stockedServer(t)
	if state := s.find("box").State; state != hcp.ResourceActive {
		t.Errorf("apply returned while the crate was %s", state)
	}
	s.hcpctl(applyInput, fullCrate, lowShelf, topShelf).expect(t, 0, "", "No changes: 3")
	s.hcpctl(applyInput, "BigCrate box | shelf: "+s.find("low").ID+", spares: ['"+s.find("top").LRN()+"']").expect(t, 0, "", "No changes: 1")
	export := s.pipe("", "export").expect(t, 0, "shelf: low", "").out
	if strings.Count(export, "shelf_") > strings.Count(export, "    id: shelf_") || strings.Contains(export, "weight") {
		t.Errorf("the export refers to an ID, or has a read-only field:\n%s", export)
	}
	s.pipe(export, applyInput).expect(t, 0, "", "No changes: 3")
	s.wantChanges()

	other := newManifestServer(t)
	other.pipe(export, applyInput).expect(t, 0, "created", "")
	other.hcpctl("diff -f -", fullCrate, lowShelf, topShelf).expect(t, 0, "No changes: 3", "")
}

func TestApplyUpdatesOnlyTheDeclaredFields(t *testing.T) {
	s := stockedServer(t)
	docs := []string{"BigCrate box, labels: {} | shelf: low, code: ab, spares: [new], size_mib: 0, sealed: false, notes: {}", "Shelf new"}
	s.hcpctl(applyInput+" --dry-run", docs...).expect(t, 0, "spares: top -> new", "")
	s.wantChanges()
	s.hcpctl(applyInput, docs...).expect(t, 0, "updated", "labels.app: x -> none")
	s.wantChanges("create new", "update box")
	want := fmt.Sprintf(`{"shelf":%q,"spares":[%q],"code":"AB","grade":"a"}`, s.find("low").ID, s.find("new").ID)
	if got := string(s.find("box").Spec); got != want {
		t.Errorf("the spec is %s, want %s", got, want)
	}
	s.hcpctl(applyInput, docs...).expect(t, 0, "", "No changes")
}

func TestApplyRefusesInvalidResources(t *testing.T) {
	s := stockedServer(t)
	for doc, want := range map[string]string{
		"BigCrate box | shelf: low, code: cd":       "code of BigCrate box cannot be changed from AB to cd",
		"BigCrate box | shelf: top, code: ab":       "shelf of BigCrate box cannot be changed from low to top",
		"BigCrate box | shelf: new":                 "delete and recreate",
		"BigCrate b | shelf: nowhere":               "-:2: ",
		"BigCrate b | grade: a":                     "-:2: spec: shelf is required",
		"BigCrate b | shelf: ''":                    "spec.shelf: must not be empty",
		"BigCrate b | shelf: low, grade: c":         `spec.grade: "c" is not one of a, b`,
		"BigCrate b | shelf: low, weight: 1":        "spec.weight: unknown field",
		"BigCrate b | shelf: low, spares: {a: top}": "spec.spares: expected a list",
		"BigCrat b": "did you mean BigCrate?",
		"Shelf new": "already defined",
	} {
		if r := s.hcpctl(applyInput, "Shelf new", doc); r.code == 0 || !strings.Contains(r.err, want) {
			t.Errorf("%s: exit %d, want %q in\n%s", doc, r.code, want, r.err)
		}
	}
	s.wantChanges()
}

func TestApplyRepairsResourcesInTheErrorState(t *testing.T) {
	s := newManifestServer(t)
	s.failing = "box"
	s.hcpctl(applyInput, topShelf, "BigCrate box | shelf: top").expect(t, hcp.ExitPartial, "", "")
	s.wantChanges("create top", "create box")
	if out := s.pipe("", "export").out; strings.Contains(out, "box") {
		t.Errorf("the export has a resource that was never created:\n%s", out)
	}
	s.failing = ""
	s.hcpctl(applyInput, "BigCrate box | shelf: top").expect(t, 0, "created", "state: error -> recreated")
	s.wantChanges("delete box", "create box")

	s.failing = "box"
	s.hcpctl(applyInput, "BigCrate box | shelf: top, grade: b").expect(t, hcp.ExitJobFailed, "", "")
	s.failing = ""
	s.hcpctl(applyInput, "BigCrate box | shelf: top, grade: b").expect(t, 0, "updated", "state: error -> active")
	s.wantChanges("update box", "update box")

	s.failing = "box"
	s.hcpctl("delete -f - --yes", "BigCrate box | shelf: top").expect(t, hcp.ExitJobFailed, "", "")
	s.hcpctl(applyInput, "BigCrate box | shelf: top").expect(t, hcp.ExitConflict, "", "hcpctl big-crate explain")
	s.wantChanges("delete box")
}

func TestApplyWaitsForARunningJobOfAResource(t *testing.T) {
	s := stockedServer(t)
	s.start(s.find("box"), "big_crate.delete")
	s.hcpctl(applyInput, fullCrate).expect(t, 0, "created", "A job is in progress")
	s.wantChanges("create box")
}

func TestDeleteFollowsTheStoredReferences(t *testing.T) {
	s := stockedServer(t)
	s.hcpctl("delete -f - --yes", "Shelf low", fullCrate, "Shelf top", "Shelf absent").expect(t, 0, "deleted", "")
	s.wantChanges("delete box", "delete low", "delete top")
}

func TestPruneCoversOnlyTheKindsInTheManifests(t *testing.T) {
	s := stockedServer(t)
	s.hcpctl(applyInput, "Shelf unlabeled", "Shelf owned, labels: {app: x}").expect(t, 0, "", "")
	s.find("owned").Parent, s.changes = s.find("box").ID, nil
	if out := s.pipe("", "export").out; strings.Contains(out, "owned") {
		t.Errorf("the export has an owned resource:\n%s", out)
	}
	s.hcpctl("delete -f - --yes", "Shelf owned").expect(t, hcp.ExitConflict, "", "deleted only with it")
	s.hcpctl("diff -f - --prune -l app=x", "PlacementGroup g | rule: affinity").expect(t, 0, "Plan: 1 to create.", "")
	s.hcpctl(pruneInput, "Shelf low | above: "+s.find("top").ID).expect(t, 0, "", "No changes")
	s.wantChanges()

	s.hcpctl(pruneInput, "Shelf unlabeled", "BigCrate other | shelf: unlabeled").expect(t, 0, "deleted", "")
	if n := len(s.changes); n != 4 || s.find("box") != nil || s.find("low") != nil || s.find("top") != nil {
		t.Errorf("the server made the changes %q", s.changes)
	}
}

func TestManyResourcesAreListedOnce(t *testing.T) {
	s := newManifestServer(t)
	var docs []string
	for i := range 20 {
		docs = append(docs, fmt.Sprintf("Shelf s%d | above: s%d", i, i+1))
	}
	docs = append(docs, "Shelf s20")
	s.hcpctl(applyInput, docs...).expect(t, 0, "created", "")
	s.hcpctl(applyInput, docs...).expect(t, 0, "", "No changes: 21")
}

func TestAnOlderServerGetsTheKindsThatItHas(t *testing.T) {
	for prefix, refusal := range map[string]*hcp.Error{
		"GET big":  hcp.Errorf(hcp.CodeNotFound, "no_route", "no such path"),
		"POST big": hcp.Errorf(hcp.CodeFeatureNotSupported, "upgrade_incomplete", "not all nodes have been upgraded"),
	} {
		s := newManifestServer(t)
		s.refusals[prefix] = refusal
		docs := []string{topShelf, "BigCrate box | shelf: top"}
		s.hcpctl(applyInput, docs...).expect(t, hcp.ExitPartial, "created", "upgrade")
		s.wantChanges("create top")
		s.pipe("", "export").expect(t, 0, "name: top", "")
		s.hcpctl(applyInput, "Shelf old, labels: {app: x}").expect(t, 0, "", "")
		for _, command := range []string{pruneInput, applyInput + " --dry-run"} {
			if r := s.hcpctl(command, docs...); r.code == 0 || !strings.Contains(r.err, "nothing was done") {
				t.Errorf("%s: exit %d\n%s", command, r.code, r.err)
			}
		}
		s.hcpctl("delete -f - --yes", docs...).expect(t, 0, "deleted", "")
		s.wantChanges("create old", "delete top")
	}
}

func TestManifestsWithLimitedPermissions(t *testing.T) {
	s := stockedServer(t)
	denied := hcp.Errorf(hcp.CodeForbidden, "missing_action", "denied")
	s.refusals["PATCH"] = denied
	s.hcpctl("diff -f -", `BigCrate box | shelf: low, code: "AB\n"`).expect(t, 0, "No changes", "")
	s.hcpctl("diff -f -", "BigCrate box | shelf: low, code: ab").expect(t, 0, "compared as text", "")
	s.refusals["GET shelves"] = denied
	s.pipe("", "export").expect(t, 0, s.find("low").ID, "the kind Shelf is not exported")
}

func TestSchemaHasTheRegisteredKinds(t *testing.T) {
	s := newManifestServer(t)
	s.pipe("", "schema big-crate.spec").expect(t, 0, "The shelf. Refers to a shelf by name, ID or LRN. Cannot be changed later", "")
	s.pipe("", "schema quota.spec.limits").expect(t, 0, "big_crates", "")
	s.pipe("", "schema").expect(t, 0, `"BigCrate"`, "")
}
