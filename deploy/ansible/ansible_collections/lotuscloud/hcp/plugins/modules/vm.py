from __future__ import annotations

from ..module_utils.reconciler import METADATA_SPEC, WAIT_SPEC
from ..module_utils.vm_plan import VM

DOCUMENTATION = """
module: vm
short_description: Create, change, start, stop and delete a VM
description:
  - An omitted option leaves the VM's value alone.
  - The task fails if an option that cannot be changed differs from the VM. The module never replaces a working VM.
  - A VM whose creation failed is deleted and created again.
author: LotusCloud
extends_documentation_fragment: [lotuscloud.hcp.hcp, lotuscloud.hcp.hcp.wait, lotuscloud.hcp.hcp.metadata]
options:
  name:
    description: The VM's name. An existing VM can also be given by ID or LRN.
    type: str
    required: true
  state:
    description:
      - C(present) creates a running VM, and leaves the power state of an existing VM alone.
      - C(running) also starts or resumes the VM, and C(stopped) stops it.
      - C(restarted) reboots a running VM and starts a stopped one, so it always reports a change.
      - C(absent) deletes the VM. It fails if the VM lacks one of I(labels), I(networks) or I(addresses), or differs in
        an option that cannot be changed, such as I(zone) or I(image).
    type: str
    choices: [present, running, stopped, restarted, absent]
    default: present
  image:
    description: The image's name, C(NAME@VERSION), ID or LRN. Required to create the VM, and cannot be changed.
    type: str
  flavor:
    description: The flavor's name, ID or LRN. Required to create the VM. Another flavor resizes the VM.
    type: str
  disk_gib:
    description: The size of the boot disk, if it should be larger than the flavor's. A disk cannot be shrunk.
    type: int
  zone:
    description: The zone's name, ID or LRN. By default, HCP selects a zone. Cannot be changed.
    type: str
  networks:
    description:
      - One per NIC, the name, ID or LRN of a subnet or the name of a network. By default, a new VM is on its cluster's
        default network.
      - For an existing VM, the module adds and removes NICs to match the list. It ignores the order, and never removes
        a NIC that is on the default network or was adopted with the VM.
    type: list
    elements: str
  addresses:
    description: Static IP addresses by network name. C(auto) takes a free address. A NIC's address cannot be changed.
    type: dict
  security_groups:
    description: The names, IDs or LRNs of all security groups that the VM should have. An empty list removes them.
    type: list
    elements: str
  port_security:
    description: Whether the VM's traffic on subnets is filtered. It is on by default, and cannot be changed.
    type: bool
  placement_group:
    description: The placement group's name, ID or LRN. Cannot be changed.
    type: str
  place_labels:
    description: Placement constraints, as labels that the zone lists. Used only to create the VM.
    type: dict
  ssh_keys:
    description: OpenSSH public keys, or the names of stored SSH keys. Only a new VM gets them, so a difference gives a
      warning.
    type: list
    elements: str
  user_data:
    description: The cloud-init user data, which is never logged. Only a new VM gets it, so a difference gives a
      warning.
    type: str
  secure_boot:
    description: Whether to enforce Secure Boot. Requires a UEFI image, and cannot be changed.
    type: bool
  tpm:
    description: Whether the VM has a virtual TPM 2.0. Requires a UEFI image, and cannot be changed.
    type: bool
  deletion_protection:
    description: Whether HCP refuses to delete the VM. Turn it off in a task of its own before C(state=absent).
    type: bool
  auto_restart:
    description: Whether HCP restarts the VM after a crash or a host reboot. It is on for a new VM by default.
    type: bool
  expires_at:
    description: When HCP stops the VM, as an RFC 3339 time, a date or C(never). HCP deletes the VM 24 hours later.
    type: str
  reconcile_power:
    description: What HCP does when the VM's power state is changed outside HCP.
    type: str
    choices: [report, revert, accept]
  allow_stop:
    description:
      - Whether the module may stop a running VM and start it again for a change that requires it, such as a resize.
      - C(state=restarted) implies it.
    type: bool
    default: false
  force_stop:
    description: Whether a stop powers the VM off without shutting the guest down.
    type: bool
    default: false
  wait_for_ip:
    description: Whether to wait until the VM has an IP address. Applies only to a running VM, and only with I(wait).
    type: bool
    default: false
  delete_volumes:
    description: Whether C(state=absent) also deletes the VM's data volumes.
    type: bool
    default: false
  delete_permanently:
    description: Whether C(state=absent) bypasses the project's recycle bin. A VM that is already there stays there.
    type: bool
    default: false
"""

EXAMPLES = """
- name: Create a VM and wait for its IP address
  lotuscloud.hcp.vm:
    name: web-1
    image: debian-12
    flavor: small
    ssh_keys: [laptop]
    labels: {tier: web}
    state: running
    wait_for_ip: true
  register: web

- name: Resize it, with a restart if its cluster requires one
  lotuscloud.hcp.vm:
    name: web-1
    flavor: medium
    allow_stop: true

- name: Delete it with its volumes
  lotuscloud.hcp.vm:
    name: web-1
    state: absent
    delete_volumes: true
"""

RETURN = """
vm:
  description:
    - The VM as the API returns it, plus C(ip_address), the address to connect to. Null if the VM does not exist.
    - In check mode, it is the VM before the change.
  returned: success
  type: dict
actions:
  description: The operations that the module performed, or would perform in check mode, in order.
  returned: success
  type: list
  elements: str
job_ids:
  description: The IDs of the jobs that the module started.
  returned: success
  type: list
  elements: str
"""

ARGUMENT_SPEC = {
    **WAIT_SPEC,
    **METADATA_SPEC,
    "name": {"type": "str", "required": True},
    "state": {"type": "str", "choices": ["present", "running", "stopped", "restarted", "absent"], "default": "present"},
    "image": {"type": "str"},
    "flavor": {"type": "str"},
    "disk_gib": {"type": "int"},
    "zone": {"type": "str"},
    "networks": {"type": "list", "elements": "str"},
    "addresses": {"type": "dict"},
    "security_groups": {"type": "list", "elements": "str"},
    "port_security": {"type": "bool"},
    "placement_group": {"type": "str"},
    "place_labels": {"type": "dict"},
    "ssh_keys": {"type": "list", "elements": "str", "no_log": False},
    "user_data": {"type": "str", "no_log": True},
    "secure_boot": {"type": "bool"},
    "tpm": {"type": "bool"},
    "deletion_protection": {"type": "bool"},
    "auto_restart": {"type": "bool"},
    "expires_at": {"type": "str"},
    "reconcile_power": {"type": "str", "choices": ["report", "revert", "accept"]},
    "allow_stop": {"type": "bool", "default": False},
    "force_stop": {"type": "bool", "default": False},
    "wait_for_ip": {"type": "bool", "default": False},
    "delete_volumes": {"type": "bool", "default": False},
    "delete_permanently": {"type": "bool", "default": False},
}

if __name__ == "__main__":
    VM.run(ARGUMENT_SPEC)
