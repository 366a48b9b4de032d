package resources

import (
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
)

func virtualMachine() object.Type {
	return object.Type{
		Name: "vm", Noun: "VM", Parents: []string{"project"},
		Doc: "A virtual machine. Destroying it moves it to the project's recycle bin, if there is one. " +
			"Data volumes that are not in the state are kept, and continue to count against quota.",
		Example: `resource "lotuscloud_vm" "web" {
  name        = "web-1"
  image       = "debian"
  flavor      = "small"
  labels      = { tier = "web" }
  nics        = [{ network = "front", address = "auto" }]
  wait_for_ip = true
}`,
		Fields: append(vmArguments(), vmOutputs()...),
		Read:   readVM, Find: findVM, Plan: planVM, PlanDelete: checkUnprotected,
		Create: createVM, Update: updateVM, Delete: deleteVM,
	}
}

func vmArguments() []object.Field {
	return []object.Field{
		{Name: "name", Use: object.Required, Doc: "The name, which is unique within the project. A rename does not change the host name."},
		{Name: "image", Use: object.Required, Replace: true, Same: sameImage,
			Doc: "The name, `NAME@VERSION`, ID or LRN of the image. A name also matches the image's other versions, " +
				"so publishing a new version does not replace the VM."},
		{Name: "flavor", Use: object.Required, Same: object.SameRef("flavor_id", flavorID),
			Doc: "The name, ID or LRN of the flavor. A change can require `allow_stopping_for_update`."},
		{Name: "disk_gib", Kind: object.Int, Use: object.OptionalComputed,
			Doc: "The size of the boot disk in GiB. It can grow, but not shrink. Defaults to the flavor's size."},
		{Name: "zone", Use: object.OptionalComputed, Replace: true, Same: object.SameRef("zone", zoneID),
			Doc: "The name, ID or LRN of the zone. If it is omitted, HCP selects one."},
		{Name: "description", AllowEmpty: true, Doc: "A description of at most 1,024 characters."},
		{Name: "labels", Kind: object.Map, AllowEmpty: true, Doc: "Up to 64 labels."},
		{Name: "power", Default: "running", Enum: []string{"running", "stopped"},
			Doc: "The desired power state. A paused or suspended VM counts as running, and an expired VM is not started again."},
		{Name: "reconcile_power", Default: "report", Enum: []string{"report", "revert", "accept"},
			Doc: "What HCP does if the power state is changed on the hypervisor or in the guest."},
		{Name: "auto_restart", Kind: object.Bool, Default: true, Doc: "Restart the VM if a crash or a reboot of its host stops it."},
		{Name: "deletion_protection", Kind: object.Bool, Doc: "Refuse to destroy or replace the VM."},
		{Name: "expires_at", Same: sameExpiry, Doc: "When the VM expires (RFC 3339). HCP stops it then, and deletes it 24 hours later."},
		{Name: "nics", Kind: object.Objects, Use: object.OptionalComputed, Same: sameNICs, Recheck: recheckNICs,
			Doc: "One to eight NICs, at most one on each network. Their order matters only when the VM is created. " +
				"If this is omitted, a new VM uses the cluster's default network, and an existing VM keeps its NICs.",
			Fields: []object.Field{
				{Name: "network", Doc: "The name, ID or LRN of a subnet, or the name of a network in the zone. An element without it stands for the NICs " +
					"that are on the cluster's default network, or were adopted with the VM."},
				{Name: "address", Doc: "A static IP address, or `auto` for the next free one. If it is omitted, " +
					"a NIC on a subnet gets a free address, and any other uses DHCP."},
			}},
		{Name: "security_groups", Kind: object.Set, AllowEmpty: true, Same: sameSecurityGroups,
			Recheck: object.RecheckRefs("security_groups", sameSecurityGroups),
			Doc:     "The names, IDs or LRNs of the VM's security groups. All its NICs must be on subnets."},
		{Name: "port_security", Kind: object.Bool, Default: true,
			Doc: "Filter the VM's traffic on subnets. Without it, the VM cannot have security groups. A change forces a replacement."},
		{Name: "iso", Same: sameISO, Doc: "The name, `NAME@VERSION`, ID or LRN of the ISO image in the VM's drive. Removing it ejects " +
			"the ISO. A VM that is created from an ISO keeps it in the drive, unless you set this attribute and remove it later."},
		{Name: "iso_boot", Kind: object.Bool, Doc: "Try to boot from `iso` before the disk."},
		{Name: "ssh_keys", Kind: object.List, Replace: true, Unreadable: true, AllowEmpty: true, Same: sameSSHKeys,
			Doc: "OpenSSH public keys, or the names, IDs or LRNs of the project's SSH keys. Their order does not matter."},
		{Name: "user_data", Replace: true, Unreadable: true, Sensitive: true, AllowEmpty: true,
			Doc: "cloud-init user data of at most 64 KiB. It is stored in the state, so use `user_data_wo` for secrets."},
		{Name: "user_data_base64", Replace: true, Unreadable: true, Sensitive: true, AllowEmpty: true,
			Doc: "Base64-encoded user data, for binary content. It is stored in the state."},
		{Name: "user_data_wo", Replace: true, WriteOnly: true, Doc: "cloud-init user data that contains secrets."},
		{Name: "secure_boot", Kind: object.Bool, Replace: true, Doc: "Enforce Secure Boot. It requires a UEFI image."},
		{Name: "tpm", Kind: object.Bool, Replace: true, Doc: "Give the VM a virtual TPM 2.0. It requires a UEFI image."},
		{Name: "placement_group", Replace: true, Same: object.SameRef("placement_group", placementGroupID),
			Doc: "The name, ID or LRN of a placement group."},
		{Name: "place_labels", Kind: object.Map, Replace: true, Unreadable: true, AllowEmpty: true,
			Doc: "Placement constraints, such as `{ disk = \"nvme\" }`."},
		{Name: "allow_stopping_for_update", Kind: object.Bool, Unreadable: true,
			Doc: "Stop the VM if the cluster cannot apply a change while it runs. It is started again, even if the change fails."},
		{Name: "wait_for_ip", Kind: object.Bool, Unreadable: true,
			Doc: "Wait until a running VM has an `ip_address`. With DHCP, most clusters need a guest agent to report one."},
		{Name: "wait_for_ip_timeout", Default: "5m", Unreadable: true, Doc: "How long `wait_for_ip` waits before it fails."},
		{Name: "skip_recycle_bin", Kind: object.Bool, Unreadable: true,
			Doc: "Delete the VM permanently when it is destroyed or replaced. In the recycle bin, a VM frees its name, " +
				"but keeps its quota, static IP addresses, networks and placement group. Apply this setting before you destroy the VM."},
	}
}

func vmOutputs() []object.Field {
	resized, restarted := []string{"flavor"}, []string{"power", "nics", "wait_for_ip"}
	outputs := []object.Field{
		lrnField(),
		{Name: "state", Follows: append(hardwareAttributes(), "power", "expires_at", "security_groups"),
			Doc: "The current state, such as `running`, `paused`, `error` or `unknown`."},
		{Name: "hostname", Doc: "The host name that the guest was given."},
		{Name: "created_at", Doc: "When the VM was created."},
		{Name: "image_id", Doc: "The ID of the image version that the boot disk was created from."},
		{Name: "image_name", Doc: "The name of that image."},
		{Name: "image_version", Doc: "The version of that image."},
		{Name: "flavor_id", Follows: resized, Doc: "The ID of the flavor."},
		{Name: "vcpus", Kind: object.Int, Follows: resized, Doc: "The number of vCPUs."},
		{Name: "memory_mib", Kind: object.Int, Follows: resized, Doc: "The memory in MiB."},
		{Name: "mac_addresses", Kind: object.Map, Follows: []string{"nics"}, Doc: "The MAC addresses of the NICs, by network."},
		{Name: "fixed_addresses", Kind: object.Map, Follows: []string{"nics"}, Doc: "The static IP addresses of the NICs, by network."},
		{Name: "subnet_ids", Kind: object.Map, Follows: []string{"nics"}, Doc: "The IDs of the subnets of the NICs, by network."},
		{Name: "addresses", Kind: object.List, Follows: restarted, Doc: "The static and the reported IP addresses, without " +
			"link-local and loopback addresses. The last known ones are kept while the VM is unreachable, paused or suspended."},
		{Name: "ip_address", Follows: restarted, Doc: "The first of `addresses`. HCP prefers the first NIC's static address, then IPv4."},
		{Name: "ipv4_address", Follows: restarted, Doc: "The first IPv4 address in `addresses`."},
		{Name: "ipv6_address", Follows: restarted, Doc: "The first IPv6 address in `addresses`."},
	}
	for i := range outputs {
		outputs[i].Use = object.Computed
	}
	return outputs
}
