from __future__ import annotations

from ..module_utils.connection import reject_empty
from ..module_utils.errors import HcpError, Json
from ..module_utils.lookup import find_independent_volume, holds_name
from ..module_utils.reconciler import WAIT_SPEC, Reconciler, Step

DOCUMENTATION = """
module: volume_attachment
short_description: Attach an independent volume to a VM, or detach it
description:
  - The module never changes the data of a volume, and ignores the volumes that belong to a VM.
  - It does not take a volume from another VM. Detach it from that VM in an earlier task.
author: LotusCloud
extends_documentation_fragment: [lotuscloud.hcp.hcp, lotuscloud.hcp.hcp.wait]
options:
  volume:
    description: The name, ID or LRN of an independent volume.
    type: str
    required: true
  vm:
    description: The name, ID or LRN of a VM in the volume's cluster.
    type: str
    required: true
  state:
    description: C(absent) detaches the volume if this VM has it. Unmount it in the guest first.
    type: str
    choices: [present, absent]
    default: present
"""

EXAMPLES = """
- name: Attach the data to the database's VM
  lotuscloud.hcp.volume_attachment:
    volume: data
    vm: db-1
"""

RETURN = """
volume:
  description:
    - The volume as the API returns it. The guest sees its C(serial). Null if it is not attached to the VM.
    - In check mode, it is the volume before the change.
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
    "volume": {"type": "str", "required": True},
    "vm": {"type": "str", "required": True},
    "state": {"type": "str", "choices": ["present", "absent"], "default": "present"},
}


class VolumeAttachment(Reconciler):
    result_key = "volume"
    vm: Json | None = None
    volume: Json | None = None

    def find(self) -> Json | None:
        reject_empty(self.options, "volume")
        vms = self.client.search(self.project + "/vms", self.options["vm"])
        self.vm = next((vm for vm in vms if holds_name(vm)), None)
        self.volume = find_independent_volume(self.client, self.project, self.options["volume"])
        if self.vm and self.volume and self.volume["vm"] == self.vm["id"] and self.volume["state"] != "detached":
            return self.volume
        return None

    def unsettled(self, current: Json | None) -> str:
        return super().unsettled(self.vm) or super().unsettled(self.volume)

    def summary(self, current: Json) -> Json:
        return {"volume": current["name"], "vm": current["vm_name"]}

    def create(self) -> list[Step]:
        if self.vm and self.volume:
            is_held_in_check_mode = self.module.check_mode and self.volume["vm"] not in ("", self.vm["id"])
            if is_held_in_check_mode:
                self.module.warn(f"VM {self.volume['vm_name']} has the volume; "
                                 "check mode assumes that an earlier task detaches it")
            return [Step("attach", "POST", f"{self.project}/volumes/{self.volume['id']}/attach", {"vm": self.vm["id"]},
                         {"volume": self.volume["name"], "vm": self.vm["name"]}, can_dry_run=not is_held_in_check_mode)]
        names = {name: self.options[name] for name in ("volume", "vm")}
        missing = "the project has no " + (f"independent volume {names['volume']}" if self.vm else f"VM {names['vm']}")
        if not self.module.check_mode:
            raise HcpError("NOT_FOUND", "not_found", missing, "check the name or ID, and the project")
        self.assume_created(missing)
        return [Step("attach", "POST", "", None, names, can_dry_run=False)]

    def update(self, current: Json) -> list[Step]:
        if current["state"] != "attached":
            raise HcpError("CONFLICT", "volume_" + current["state"], f"the volume's state is {current['state']}",
                           f"check again with hcpctl vm refresh {current['vm']}, or detach the volume")
        return []

    def delete(self, current: Json) -> list[Step]:
        # This route names the VM, so it cannot detach the volume from one that has taken it meanwhile.
        return [Step("detach", "POST", f"{self.project}/vms/{current['vm']}/volumes/{current['id']}/detach")]


if __name__ == "__main__":
    VolumeAttachment.run(ARGUMENT_SPEC)
