package kind

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

var serviceName = regexp.MustCompile(`^[a-z][a-z0-9-]*$`)

func (k *Kind) setService(declared string) {
	legacy, isLegacy := hcp.LegacyLRNService(k.Name)
	k.Service, k.LegacyLRN = cmp.Or(declared, legacy, hcp.ServiceCompute), isLegacy
}

func (k *Kind) validateService() error {
	if legacy, isLegacy := hcp.LegacyLRNService(k.Name); isLegacy && k.Service != legacy {
		return fmt.Errorf("its service has been released as %s", legacy)
	}
	if !serviceName.MatchString(k.Service) {
		return fmt.Errorf("its service %q must be lowercase letters, digits and hyphens", k.Service)
	}
	return nil
}

func (d Definition[S, T]) validateLRNType(k Kind) error {
	if d.LRNType == nil {
		return nil
	}
	sample := hcp.LRN{Service: k.Service, Type: cmp.Or(d.LRNType(d.Example), "other"), ID: hcp.FormatID(k.IDKind(), [16]byte{6: 0x70})}
	if sample.Kind() != k.Name {
		return errors.New("a kind with LRNType needs a name of one word or SERVICE-TYPE, and a service other than compute, network and storage")
	}
	return nil
}

// ZoneOf returns the zone that a field of the resource names, if there is one.
func (k Kind) ZoneOf(r resource.Resource) hcp.ZoneID {
	for _, f := range k.Fields {
		var status map[string]any
		if f.Names == "zone" && json.Unmarshal(r.Status, &status) == nil {
			id, _ := status[f.IDField].(string)
			return hcp.ZoneID(id)
		}
	}
	return ""
}
