package imagereplica

import (
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

var twoZones = Nodes{{"a1", "a"}, {"a2", "a"}, {"b1", "b"}}

func heldBy(node string, replicas ...string) hcp.Image {
	return hcp.Image{ID: "img", File: &hcp.ImageFile{Node: node, Replicas: replicas}}
}

func failedOn(node string, i hcp.Image) hcp.Image {
	Fail(i.File, node, "disk full")
	return i
}

func TestNext(t *testing.T) {
	importing := heldBy("a1")
	importing.File.ExpiresAt = time.Unix(1, 0)
	for _, c := range []struct {
		name  string
		image hcp.Image
		at    Situation
		want  Action
	}{
		{"an unfinished import", importing, Situation{Self: "b1"}, None},
		{"no file", hcp.Image{}, Situation{Self: "b1"}, None},
		{"not a member", heldBy("x"), Situation{Self: "x"}, None},
		{"the other zone copies", heldBy("a1"), Situation{Self: "b1"}, Fetch},
		{"the same zone does not", heldBy("a1"), Situation{Self: "a2"}, None},
		{"unless the other has failed", failedOn("b1", heldBy("a1")), Situation{Self: "a2"}, Fetch},
		{"which keeps trying", failedOn("b1", heldBy("a1", "a2")), Situation{Self: "b1"}, Fetch},
		{"two zones suffice", heldBy("a1", "b1"), Situation{Self: "a2"}, None},
		{"a holder may be restarting", heldBy("a1", "x"), Situation{Self: "b1", AwaitsHolder: true}, None},
		{"a holder is lost", heldBy("x", "a1"), Situation{Self: "b1"}, Fetch},
		{"no source", heldBy("x"), Situation{Self: "b1"}, None},
		{"an empty directory", heldBy("a1", "b1"), Situation{Self: "b1"}, ReportMissing},
		{"after a start", heldBy("a1", "b1"), Situation{Self: "b1", IsPresent: true}, Verify},
		{"at rest", heldBy("a1", "b1"), Situation{Self: "b1", IsPresent: true, IsVerified: true}, None},
		{"alone", heldBy("a1"), Situation{Self: "a1", IsPresent: true, Running: twoZones[:1]}, Verify},
		{"renamed", heldBy("x"), Situation{Self: "a2", IsPresent: true}, Verify},
		{"corrupt", heldBy("a1"), Situation{Self: "b1", IsPresent: true, IsCorrupt: true}, Fetch},
		{"a corrupt last file stays", heldBy("x"), Situation{Self: "b1", IsPresent: true, IsCorrupt: true}, None},
		{"unreadable", heldBy("a1"), Situation{Self: "b1", IsPresent: true, IsUnreadable: true}, Fetch},
		{"an unreadable last file is read again", heldBy("x"), Situation{Self: "b1", IsPresent: true, IsUnreadable: true}, Verify},
		{"surplus", heldBy("a1", "a2", "b1"), Situation{Self: "a2", IsPresent: true}, Release},
		{"surplus and unlisted", heldBy("a1", "b1"), Situation{Self: "a2", IsPresent: true}, Release},
		{"observe mode", heldBy("a1", "a2", "b1"), Situation{Self: "a2", IsPresent: true, IsVerified: true, KeepsSurplus: true}, None},
		{"a holder that is down does not count", heldBy("a1", "x"), Situation{Self: "a2", IsPresent: true}, Verify},
		{"the only copy in its zone", heldBy("a1", "a2"), Situation{Self: "b1", IsPresent: true}, Verify},
	} {
		if c.at.Running == nil {
			c.at.Running = twoZones
		}
		if got := Next(c.image, c.at); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestImagesSpreadOverTheNodes(t *testing.T) {
	nodes, targets := Nodes{{Name: "a"}, {Name: "b"}, {Name: "c"}}, map[string]int{}
	for id := range 100 {
		i := heldBy("a")
		i.ID = hcp.ImageID(rune('0' + id))
		targets[nodes.Candidates(i)[0].Name]++
	}
	if targets["b"] < 30 || targets["c"] < 30 {
		t.Error(targets)
	}
}

func TestPromotionKeepsOnlyAnIntactFormerHolder(t *testing.T) {
	down, lost := heldBy("x", "b1").File, failedOn("a1", heldBy("a1", "b1")).File
	for f, want := range map[*hcp.ImageFile][]string{down: {"b1", "x"}, lost: {"b1"}} {
		if !ShouldPromote(f, "b1", twoZones) || ShouldPromote(f, "a2", twoZones) {
			t.Errorf("the wrong node takes %+v over", f)
		}
		Promote(f, "b1")
		if f.Node != "b1" || !slices.Equal(Holders(f), want) {
			t.Errorf("got %+v, want %v", f, want)
		}
	}
}

func TestAnImageHasLostAllCopiesUntilOneIsBackOrItIsRetired(t *testing.T) {
	running := Nodes{{Name: "up"}}
	for name, change := range map[string]func(*hcp.Image){
		"the file is restored":     func(i *hcp.Image) { Add(i.File, "up", running) },
		"a copy is registered":     func(i *hcp.Image) { i.SetArtefact("lab", "returned") },
		"it is retired":            func(i *hcp.Image) { i.State = hcp.ImageRetired },
		"it was never distributed": func(i *hcp.Image) { i.Copies = nil },
	} {
		i := hcp.Image{State: hcp.ImageActive, File: &hcp.ImageFile{Node: "down"}}
		i.Put("lab", hcp.ImageCopy{State: hcp.CopyFailed})
		if !HasLostAllCopies(i, running) {
			t.Fatal("the image does not count as lost")
		}
		change(&i)
		if HasLostAllCopies(i, running) {
			t.Errorf("the image counts as lost although %s", name)
		}
	}
}
