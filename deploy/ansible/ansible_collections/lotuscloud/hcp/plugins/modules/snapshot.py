from __future__ import annotations

from ..module_utils.errors import HcpError, Json, immutable
from ..module_utils.reconciler import WAIT_SPEC, Step
from ..module_utils.vm_part import VMPart

DOCUMENTATION = """
module: snapshot
short_description: Create, revert to and delete a VM's snapshot
description:
  - A snapshot is identified by its name. The module never takes an existing snapshot again.
author: LotusCloud
extends_documentation_fragment: [lotuscloud.hcp.hcp, lotuscloud.hcp.hcp.wait]
options:
  vm:
    description: The VM's name, ID or LRN.
    type: str
    required: true
  name:
    description: The snapshot's name. An existing snapshot can also be given by ID.
    type: str
    required: true
  state:
    description:
      - C(reverted) discards everything that the VM wrote after the snapshot, and always reports a change.
      - C(absent) fails if I(memory) differs.
    type: str
    choices: [present, reverted, absent]
    default: present
  memory:
    description: Whether the snapshot includes the VM's memory, so that the VM runs after a revert. Cannot be changed.
    type: bool
  overwrite_detached_volumes:
    description:
      - Whether C(reverted) also reverts and attaches the volumes that were detached after the snapshot.
      - Otherwise they are left alone, and the task fails where the hypervisor cannot do that.
    type: bool
    default: false
"""

EXAMPLES = """
- name: Take a snapshot before the upgrade
  lotuscloud.hcp.snapshot:
    vm: db-1
    name: before-upgrade

- name: Roll back
  lotuscloud.hcp.snapshot:
    vm: db-1
    name: before-upgrade
    state: reverted
"""

RETURN = """
snapshot:
  description: The snapshot as the API returns it, or null. In check mode, it is the snapshot before the change.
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
    "state": {"type": "str", "choices": ["present", "reverted", "absent"], "default": "present"},
    "memory": {"type": "bool"},
    "overwrite_detached_volumes": {"type": "bool", "default": False},
}


class Snapshot(VMPart):
    result_key, collection = "snapshot", "snapshots"

    def summary(self, current: Json) -> Json:
        return {"name": current["name"], "memory": current["has_memory"]}

    def create(self) -> list[Step]:
        if self.options["state"] == "reverted":
            missing = f"the VM {self.options['vm']} has no snapshot {self.options['name']}"
            if not self.module.check_mode:
                raise HcpError("NOT_FOUND", "not_found", missing, "check the names, and the project")
            self.assume_created(missing)
            return [Step("revert", "POST", "", changes={"reverted": True}, can_dry_run=False)]
        body = {"name": self.options["name"], "memory": bool(self.options["memory"])}
        return [self.create_step(body, body)]

    def update(self, current: Json) -> list[Step]:
        if current["state"] == "failed":
            raise HcpError("CONFLICT", "snapshot_not_ready", "the snapshot has failed", "delete it and take it again")
        self.check_identity(current)
        if self.options["state"] == "reverted":
            body = {"overwrite_detached_volumes": True} if self.options["overwrite_detached_volumes"] else None
            return [Step("revert", "POST", self.path(current) + "/revert", body, changes={"reverted": True})]
        return []

    def check_identity(self, current: Json) -> None:
        if self.options["memory"] not in (None, current["has_memory"]):
            raise immutable("memory", current["has_memory"], self.options["memory"])

    def delete(self, current: Json) -> list[Step]:
        return [] if current["state"] == "deleting" else [Step("delete", "DELETE", self.path(current))]


if __name__ == "__main__":
    Snapshot.run(ARGUMENT_SPEC)
