package manifest

import (
	v1 "github.com/lotuscloud/hcp/api/v1"
)

// The registered kinds that a VM can refer to.
func sshKeyKind() v1.Kind { return v1.Kind{Name: "ssh-key", Plural: "ssh-keys", Type: "SSHKey"} }
func subnetKind() v1.Kind { return v1.Kind{Name: "subnet", Plural: "subnets", Type: "Subnet"} }

// references lists the resources that the VM refers to. Each of its networks may be a subnet.
func (v *VM) references() (all []reference) {
	add := func(k v1.Kind, refs []string) {
		for _, ref := range refs {
			all = append(all, reference{k, ref})
		}
	}
	add(sshKeyKind(), v.storedKeys())
	add(subnetKind(), v.Networks)
	return all
}
