package hcp_test

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// S1: the API showed LRNs of policies and freezes, but rejected them as references.
func TestPolicyAndFreezeLRNsParse(t *testing.T) {
	for typ, kind := range map[string]hcp.IDKind{"policy": hcp.KindPolicy, "freeze": hcp.KindFreeze} {
		id := string(kind) + "_0193a5b2c4d87e0f9a1b2c3d4e5f6071"
		if l, err := hcp.ParseLRN(hcp.LRNOf(typ, id)); err != nil || l.ID != id {
			t.Errorf("%s: %+v, %v", typ, l, err)
		}
	}
}
