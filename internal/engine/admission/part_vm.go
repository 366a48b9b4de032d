package admission

import (
	"context"
	"slices"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
)

// childVM is the body with which a job creates a VM. Only a part may have the fields that the API lacks.
type childVM struct {
	v1.CreateVM
	NearVolume string `json:"near_volume"` // an independent volume that the VM must be able to attach
	IsApart    bool   `json:"apart"`       // It shares no host with another such VM of its owner.
}

func (s *Service) createChildVM(ctx context.Context, a *Attempt, in childVM) (hcp.Answer, error) {
	p, err := s.resolve(ctx, a, in.CreateVM)
	if err != nil {
		return hcp.Answer{}, err
	}
	if (in.IsApart || in.NearVolume != "") && !a.In.ID.IsSystem() {
		return hcp.Answer{}, hcp.Errorf(hcp.CodeInvalidRequest, "invalid_body", "only a part can have near_volume or apart")
	}
	if in.IsApart { // The owner stands in for a placement group, so there is no record to create and delete.
		p.vm.Group = &hcp.GroupPin{ID: hcp.PlacementGroupID(p.vm.Parent), Name: p.vm.Parent, Rule: hcp.RuleAntiAffinity, Hard: true}
		p.requires = append(p.requires, p.vm.Group.Needs()...)
	}
	if in.NearVolume != "" {
		volume, err := s.FindVolume(ctx, &Attempt{In: a.In}, in.NearVolume) // The VM stays the target of the audit row.
		if err != nil {
			return hcp.Answer{}, catalog.InField(err, "/near_volume")
		}
		p.near = &volumePlace{volume.Cluster(), volume.Stored().Storage}
	}
	answer, err := s.admitCreate(ctx, p)
	if in.IsApart && hasReason(err, string(hcp.RuleAntiAffinity)) {
		err = hcp.Errorf(hcp.CodeNoCapacity, string(hcp.RuleAntiAffinity),
			"each member needs a host of its own, and no other host has enough capacity").
			WithHint("choose fewer members or a smaller flavor, or ask the operator for more hosts")
	}
	return answer, err
}

// isOfPart reports whether the attempt creates a part. Other owned children do not get their ID from their owner.
func (a *Attempt) isOfPart() bool { return a.Call.Parent.Owner() != "" && a.ID != "" }

type volumePlace struct {
	cluster hcp.ClusterID
	storage string
}

// besideVolume returns the candidates that can attach a volume, with only those of their hosts that can.
func besideVolume(volume *volumePlace, candidates []hcp.Candidate) (kept []hcp.Candidate) {
	for _, c := range candidates {
		if c.Cluster != volume.cluster {
			continue
		}
		hasIt := func(h hcp.Host) bool { return strings.HasPrefix(volume.storage, h.Name+"/") } // A local storage is HOST/NAME.
		if i := slices.IndexFunc(c.Hosts, hasIt); i >= 0 {
			c.Hosts = c.Hosts[i : i+1]
		}
		kept = append(kept, c)
	}
	return kept
}
