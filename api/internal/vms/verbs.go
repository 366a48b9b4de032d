package vms

import (
	"encoding/json"
	"slices"
	"strconv"

	"golang.org/x/text/unicode/norm"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/rest"
)

// verb is the handler of a command on one VM that has no options.
func verb(v hcp.Verb) rest.Handler {
	return func(s *rest.Server, c *rest.Call) (rest.Answer, error) {
		k, err := c.AnyVM()
		if err != nil {
			return rest.Answer{}, err
		}
		return s.Accept(c, hcp.Command{Verb: v, Cluster: k.VM.Cluster, VM: k.VM.ID})
	}
}

func stopVM(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.StopVM
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	k, err := c.AnyVM()
	if err != nil {
		return rest.Answer{}, err
	}
	return s.Accept(c, hcp.Command{Verb: hcp.VerbStop, Cluster: k.VM.Cluster, VM: k.VM.ID, Stop: admission.StopOptions(in)})
}

func updateVM(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	k, err := c.AnyVM()
	if err != nil {
		return rest.Answer{}, err
	}
	var in v1.UpdateVM
	if err := c.DecodeUpdate(&in, v1.UpdateVM{Labels: &k.VM.Labels, Reconcile: &k.VM.Reconcile}); err != nil {
		return rest.Answer{}, err
	}
	generation, err := c.IfMatch(k.VM.Generation)
	if err != nil {
		return rest.Answer{}, err
	}
	up := hcp.UpdateVM{IfGeneration: generation, Labels: in.Labels, Description: in.Description, DeletionProtection: in.DeletionProtection,
		Reconcile: in.Reconcile, AutoRestart: in.AutoRestart}
	if in.Reconcile != nil && !slices.Contains(hcp.DriftPolicies(), in.Reconcile.OfPower()) {
		return rest.Answer{}, rest.BadField("/reconcile/power", "unknown_policy", "the drift policy must be report, revert or accept")
	}
	if in.ExpiresAt != nil {
		at, err := admission.Expiry(*in.ExpiresAt, c.Now())
		if err != nil {
			return rest.Answer{}, err
		}
		up.ExpiresAt = &at
	}
	if in.Name != nil {
		name := norm.NFC.String(*in.Name)
		if err := hcp.CheckName(name); err != nil {
			return rest.Answer{}, err
		}
		up.Name = &name
	}
	if in.Labels != nil {
		if err := hcp.CheckLabels(*in.Labels); err != nil {
			return rest.Answer{}, err
		}
	}
	a, err := s.Do(c, hcp.Command{Verb: hcp.VerbUpdate, Cluster: k.VM.Cluster, VM: k.VM.ID, Update: &up})
	if err != nil {
		return rest.Answer{}, err
	}
	out := c.Accepted(a)
	var view struct {
		Generation int64 `json:"generation"`
	}
	if json.Unmarshal(a.Body, &view) == nil && view.Generation > 0 && !a.Replayed {
		out.ETag = `"` + strconv.FormatInt(view.Generation, 10) + `"`
	}
	return out, nil
}
