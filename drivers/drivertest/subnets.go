package drivertest

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// nicOnOVN checks that a cluster with hcp.CapSubnets takes a NIC on OVN in every way, and that any other refuses it.
func (s *suite) nicOnOVN() {
	nic := hcp.NIC{On: hcp.OnOVN, MAC: "02:00:00:12:ab:03", Address: "10.0.1.5/24", Gateway: "10.0.1.1", MTU: 1400}
	lacks, planned := s.lacks(hcp.CapSubnets), s.think()
	planned.spec.SetNICs([]hcp.NIC{nic})
	if w, ok := drivers.As[drivers.DiskWriter](s.d); ok {
		target, err := w.CheckTarget(s.Context(), planned.spec)
		s.must(err, "check the target")
		if lacks != (len(target.Blockers) > 0) {
			s.Errorf("the blockers of a move are %q, and the cluster lacks subnets: %t", target.Blockers, lacks)
		}
	}
	if lacks {
		_, err := s.d.Prepare(s.Context(), s.tok(planned.id, "prepare"), planned.spec, nil)
		s.refuse(err, hcp.CodeFeatureNotSupported, "unknown_network", "preparing a VM on OVN")
	}
	v := s.createdAs(func(spec *drivers.Spec) {
		if !lacks {
			spec.SetNICs([]hcp.NIC{nic})
		}
	})
	if m, ok := drivers.As[drivers.NICManager](s.d); ok {
		nic.MAC, nic.Address = "02:00:00:12:ab:04", "10.0.1.6/24"
		v.spec.SetNICs(append(v.spec.NICs, nic))
		add := func(ctx context.Context, tok drivers.Token) (drivers.Task, error) {
			return m.AddNIC(ctx, tok, v.ref, nic, v.spec)
		}
		if lacks {
			_, err := add(s.Context(), s.tok(v.id, "nic"))
			s.refuse(err, hcp.CodeFeatureNotSupported, "unknown_network", "adding a NIC on OVN")
			return
		}
		s.until(drivers.NoteAlreadyThere, v, "nic", add)
	}
}
