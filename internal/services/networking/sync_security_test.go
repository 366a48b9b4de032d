package networking

import "testing"

func TestANICInAnotherVPCIsNoWayAroundTheGroups(t *testing.T) {
	type groups = []SecurityGroup
	locked := SecurityGroup{Spec: SecurityGroupSpec{VPC: "a", RestrictEgress: true, EgressMbps: 5}}
	open := SecurityGroup{Spec: SecurityGroupSpec{VPC: "a", EgressMbps: 9}}
	for _, test := range []struct {
		groups       groups
		isRestricted bool
		mbps         int
	}{{nil, false, 0}, {groups{locked}, true, 5}, {groups{open}, false, 9}, {groups{open, locked}, false, 5}} {
		port := portOf(NIC{VPC: "b"}, true, test.groups)
		if len(port.Groups) > 0 || port.RestrictEgress != test.isRestricted || port.EgressMbps != test.mbps {
			t.Errorf("with %+v, the port is %+v", test.groups, port)
		}
	}
}
