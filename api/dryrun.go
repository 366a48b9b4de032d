package api

import (
	"net/http"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// A dry run is the call itself: its handler judges and resolves as ever. What would change
// something is marked where it leaves the API, in Server.commit and Server.do, and the store
// judges it without applying it. So a new route has its dry run without a line of its own.

// dryRunParam is what every call that changes something takes, unless untried names it.
func dryRunParam() Param {
	return Param{Name: "dry_run", Type: "boolean", Doc: "Validate the request and report what would happen, without applying it"}
}

// untried says of the calls that have no dry run why that is so.
func untried(routeID string) string {
	switch routeID {
	case "token.issue":
		return "it only issues a token, which HCP does not store"
	case "sign_out":
		return "it only revokes the token sent with the request"
	case "vms.console", "ops.vms.rdp_console":
		return "it only issues a console token, and a simulated token could not open a console"
	case "ops.images.file":
		return "validation requires uploading the whole file; use a dry run when creating the image instead"
	case "ops.clusters.probe":
		return "a probe only reads from the cluster and records the result"
	case "ops.system.rotate_key", "ops.system.rotate_data_keys":
		return "the outcome of a key rotation depends on the master key, which is outside the database"
	}
	return ""
}

// wantDryRun notes that the call is one, or says why it has none.
func (c *call) wantDryRun() error {
	why := c.route.NoDryRun
	if why == "" && c.isUpload() {
		why = "it would require uploading the whole file"
	}
	if why != "" {
		return hcp.Errorf(hcp.CodeFeatureNotSupported, "no_dry_run", "this request does not support dry run: %s; nothing was changed", why).
			WithHint("send the request without dry_run to apply it")
	}
	c.isDryRun = true
	return nil
}

// tried is the answer to a dry run: nothing was accepted or made, so there is nothing to go
// on with.
func (a answer) tried() answer {
	if a.status == http.StatusCreated || a.status == http.StatusAccepted {
		a.status = http.StatusOK
	}
	a.location, a.etag = "", ""
	return a
}

// foreseen says what the create would do, once its owner has judged it at that place.
func (s *Server) foreseen(c *call, p *plan, at hcp.Candidate) (answer, error) {
	if c.ahead > 0 {
		if err := s.roomForAll(c, p); err != nil {
			return answer{}, err
		}
	}
	quota, err := s.foreseenQuota(c, p)
	if err != nil {
		return answer{}, s.withBin(c, hcp.AsError(err))
	}
	return ok(v1.DryRun{Hostname: p.vm.Hostname, Zone: at.Zone.Name, Region: at.Zone.Region,
		Image:  hcp.ImagePinView{ID: p.image.ID, Name: p.image.Name, Version: p.image.Version, SHA256: p.image.SHA256},
		Flavor: hcp.FlavorView(p.vm.Flavor), Quota: quota, Capabilities: hcp.Offer(at.Capabilities), Placement: p.outlook})
}

// roomForAll refuses a VM of many that would find no place behind those before it.
func (s *Server) roomForAll(c *call, p *plan) error {
	pic, err := s.infra.get(c.ctx, false)
	if err != nil {
		return err
	}
	req, err := s.placeRequest(c.ctx, p)
	if err != nil {
		return err
	}
	candidates := p.candidates(pic)
	for i, at := range candidates {
		if p.isHeld(at.Cluster) {
			for range p.reserved.value.Left[at.Cluster] - 1 { // the room of one is given back already
				candidates[i].Claimed = candidates[i].Claimed.Minus(req.Sizes)
			}
		}
	}
	if f := hcp.Foresee(req, candidates, c.ahead+1); f.Fits <= c.ahead {
		return hcp.PlaceRefusal(f.Rejected)
	}
	return nil
}

// foreseenQuota is the use as it would be with the VM and those of the call before it, or the
// refusal. What the VM takes from a reservation counts already.
func (s *Server) foreseenQuota(c *call, p *plan) ([]v1.QuotaSubject, error) {
	vm, from := p.vm, p.reserved
	uses, err := s.Store.Quota(c.ctx, hcp.SubjectsOf(vm.Org, vm.Project, vm.Owner))
	if err != nil {
		return nil, err
	}
	vm.Runs = vm.Desired.Power == hcp.PowerRunning
	holds, out := vm.Holds(), []v1.QuotaSubject{}
	for _, u := range uses {
		vms := c.ahead + 1
		if from != nil && slices.Contains(from.value.Subjects(), u.Subject) {
			vms = max(0, vms-p.reservedFor)
		}
		q := v1.QuotaSubject{Scope: u.Subject.Scope, ID: u.Subject.ID, Lines: []hcp.QuotaLine{}}
		for _, l := range u.Lines {
			more := int64(vms) * holds[l.Resource]
			if !l.Limit.Allows(l.Used, more) {
				return nil, hcp.QuotaRefusal(u.Subject, l.Resource, l.Limit, l.Used, more)
			}
			l.Used += more
			q.Lines = append(q.Lines, l)
		}
		out = append(out, q)
	}
	return out, nil
}
