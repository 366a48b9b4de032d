from __future__ import annotations

from ..module_utils.api import refers_to
from ..module_utils.errors import HcpError, Json, immutable, invalid
from ..module_utils.reconciler import WAIT_SPEC, Step
from ..module_utils.vm_part import VMPart

DOCUMENTATION = """
module: volume
short_description: Create, grow, attach, detach and delete a data volume
description:
  - A volume belongs to the VM that it was created for. An omitted option leaves the volume's value alone.
  - The module ignores independent volumes, even while the VM has them attached. Use
    C(lotuscloud.hcp.independent_volume) for data that must survive the VM.
author: LotusCloud
extends_documentation_fragment: [lotuscloud.hcp.hcp, lotuscloud.hcp.hcp.wait]
options:
  vm:
    description: The VM's name, ID or LRN. Use the ID for a volume whose VM has been deleted.
    type: str
    required: true
  name:
    description: The volume's name. An existing volume can also be given by ID.
    type: str
    required: true
  state:
    description:
      - C(absent) detaches the volume and deletes its data. Unmount it in the guest first.
      - The task then fails if I(size_gib) or I(attached) differs.
    type: str
    choices: [present, absent]
    default: present
  size_gib:
    description: The size. Required to create the volume. A volume can only grow, and only while it is attached.
    type: int
  attached:
    description: Whether the volume is attached to its VM. A new volume is attached by default.
    type: bool
"""

EXAMPLES = """
- name: Give the database 100 GiB
  lotuscloud.hcp.volume:
    vm: db-1
    name: data
    size_gib: 100
"""

RETURN = """
volume:
  description:
    - The volume as the API returns it. The guest sees its C(serial). Null if the volume does not exist.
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
    "vm": {"type": "str", "required": True},
    "name": {"type": "str", "required": True},
    "state": {"type": "str", "choices": ["present", "absent"], "default": "present"},
    "size_gib": {"type": "int"},
    "attached": {"type": "bool"},
}


class Volume(VMPart):
    result_key, collection = "volume", "volumes"

    def find(self) -> Json | None:
        found = super().find()
        if not self.vm and self.options["state"] == "absent":
            # The name may have belonged to several VMs, so the module does not guess whose data to delete.
            owners = [volume["vm"] for volume in self.client.items(self.project + "/volumes", page_size=1000)
                      if volume["vm_name"] == self.options["vm"] and refers_to(self.options["name"], volume)]
            if owners:
                raise HcpError("CONFLICT", "vm_deleted", "the VM has been deleted, but the volume still exists",
                               "set vm to the ID of the deleted VM: " + " or ".join(owners))
        return found

    def summary(self, current: Json) -> Json:
        return {"name": current["name"], "size_gib": current["size_gib"], "attached": current["state"] == "attached"}

    def create(self) -> list[Step]:
        if self.options["size_gib"] is None:
            raise invalid(f"the volume {self.options['name']} does not exist", "set size_gib to create it")
        values = {"name": self.options["name"], "size_gib": self.options["size_gib"]}
        attached = self.options["attached"] is not False
        return [self.create_step({**values, "detached": not attached}, {**values, "attached": attached})]

    def update(self, current: Json) -> list[Step]:
        if current["state"] in ("missing", "unknown"):
            raise HcpError("CONFLICT", "volume_" + current["state"], f"the volume's state is {current['state']}",
                           f"check again with hcpctl vm refresh {current['vm']}, or delete the volume")
        size, attached, steps = self.options["size_gib"], self.options["attached"], []
        if size is not None and size < current["size_gib"]:
            raise immutable("size_gib", current["size_gib"], size, "a volume cannot be shrunk")
        if attached and current["state"] == "detached":
            steps.append(Step("attach", "POST", self.path(current) + "/attach", None, {"attached": True},
                              resolves=("not_attached",)))
        if size is not None and size > current["size_gib"]:
            steps.append(Step("grow", "POST", self.path(current) + "/grow", {"size_gib": size}, {"size_gib": size}))
        return steps + self.detach(current) if attached is False else steps

    def check_identity(self, current: Json) -> None:
        actual = self.summary(current)
        for option in ("size_gib", "attached"):
            if self.options[option] not in (None, actual[option]):
                raise immutable(option, actual[option], self.options[option])

    def delete(self, current: Json) -> list[Step]:
        steps = [] if current["vm_state"] == "deleted" else self.detach(current)
        return [*steps, Step("delete", "DELETE", self.path(current))]

    def detach(self, current: Json) -> list[Step]:
        if current["state"] != "attached":
            return []
        return [Step("detach", "POST", self.path(current) + "/detach", None, {"attached": False},
                     resolves=("volume_attached",))]


if __name__ == "__main__":
    Volume.run(ARGUMENT_SPEC)
