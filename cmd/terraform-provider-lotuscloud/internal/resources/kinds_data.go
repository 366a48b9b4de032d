package resources

import (
	"fmt"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/failedjob"
)

// The kinds with ForcesParts hold data or give access to it, so a plan replaces one only if the user asks for that.

// checkNotReplaced also covers a value that is unknown, and may turn out to be the same.
func (k registeredKind) checkNotReplaced(p *object.Plan) error {
	if !k.ForcesParts || len(p.Replace) == 0 {
		return nil
	}
	cause, remedy := "has changed", "set it to the value or ID that it had"
	if !object.IsKnown(p.New[p.Replace[0]]) {
		cause, remedy = "is unknown until the apply", "use a known value"
	}
	return fmt.Errorf("%s %s, which would delete the %s %s; %s, or run tofu state rm on it to keep it, or tofu taint to delete it",
		p.Replace[0], cause, k.Noun, p.Old.String("name"), remedy)
}

// checkRepairable refuses to let planRepair replace a resource that has been in service.
func (k registeredKind) checkRepairable(r v1.Resource) error {
	if verb := failedjob.Verb(r); k.ForcesParts && r.ObservedGeneration > 0 && verb != "" && verb != "update" {
		return fmt.Errorf("the %s may still have data, because its %s has failed; see hcpctl %s explain %s", k.Noun, verb, k.Name, r.ID)
	}
	return nil
}

// warnOfLostSource takes the error of a create's dry run. It cannot refuse, because the same apply may create the source.
func (k registeredKind) warnOfLostSource(p *object.Plan, dryRun error) {
	if source := p.New.String("restore_from"); source != "" && (source == p.New["name"] || hcp.IsCode(dryRun, hcp.CodeNotFound)) {
		p.Warnings = append(p.Warnings, fmt.Sprintf("The source %s may not exist when the %s is created, and a replacement deletes the "+
			"old one first. Set restore_from to the ID of an archive.", source, k.Noun))
	}
}
