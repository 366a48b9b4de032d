package manifest

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// atServer are the ways to a server that answers each path with a status and a body.
func atServer(t *testing.T, answers map[string]any) Clients {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body := answers[strings.TrimPrefix(r.URL.Path, "/v1/projects/p/")]
		if p, refused := body.(v1.Problem); refused {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(p.Status)
		}
		if err := json.NewEncoder(w).Encode(body); err != nil {
			t.Error(err)
		}
	}))
	t.Cleanup(server.Close)
	c, err := client.New(server.URL, "token", client.WithRetries(0))
	if err != nil {
		t.Fatal(err)
	}
	return Clients{Project: c.Project}
}

func newVM(w *World) Change {
	return w.one(Document{Kind: "VM", Meta: Metadata{Name: "new", Project: "p"}, Spec: &VM{Image: "debian", Flavor: "small"}}, false)
}

// Two who applied one file at once: the second was refused, for a VM that the first had
// made between its look and its question.
func TestAVMThatCameMeanwhileIsNoReasonToRefuse(t *testing.T) {
	c := newVM(shop(true, nil))
	taken := v1.Problem{Status: 409, Code: hcp.CodeConflict, Reason: "name_taken"}
	if err := c.Judge(t.Context(), atServer(t, map[string]any{"vms": taken})); err != nil {
		t.Error(err)
	}
	taken.Reason = "image_retired"
	if err := c.Judge(t.Context(), atServer(t, map[string]any{"vms": taken})); !hcp.IsCode(err, hcp.CodeConflict) {
		t.Error("another conflict is one:", err)
	}
}

// The check ignored the default limit of a project that has no limit of its own.
func TestTheQuotaCheckUsesDefaultLimits(t *testing.T) {
	project := v1.QuotaSubject{
		Scope: hcp.QuotaProject, ID: "p", DefaultLimits: map[hcp.Resource]int64{quotaVolumes: 2},
		Lines: []hcp.QuotaLine{{Resource: quotaVolumes, Limit: hcp.Limit{Unlimited: true}, Used: 1}},
	}
	for more, isRefused := range map[int64]bool{1: false, 2: true} {
		err := shortfall(v1.Quota{Subjects: []v1.QuotaSubject{project}}, map[hcp.Resource]int64{quotaVolumes: more})
		if hcp.IsCode(err, hcp.CodeQuotaExceeded) != isRefused {
			t.Errorf("%d more volumes: %v", more, err)
		}
	}
}

func TestTheQuotaIsJudgedForAllTogether(t *testing.T) {
	quota := func(vms int64, left ...v1.Reservation) Clients {
		line := hcp.QuotaLine{Resource: hcp.ResourceVMs, Limit: hcp.LimitOf(vms), Used: 1}
		return atServer(t, map[string]any{"quota": v1.Quota{Subjects: []v1.QuotaSubject{{Scope: hcp.QuotaProject, ID: "p", Lines: []hcp.QuotaLine{line}}}},
			"reservations": v1.Page[v1.Reservation]{Items: left}})
	}
	two := []Change{newVM(shop(true, nil)), newVM(shop(true, nil))}
	if err := Room(t.Context(), quota(2), two); !hcp.IsCode(err, hcp.CodeQuotaExceeded) {
		t.Error("two fit where there is room for one:", err)
	}
	if err := Room(t.Context(), quota(3), two); err != nil {
		t.Error(err)
	}
	if err := Room(t.Context(), quota(2, v1.Reservation{Left: 2}), two); err != nil {
		t.Error("what is reserved counts twice:", err)
	}
}
