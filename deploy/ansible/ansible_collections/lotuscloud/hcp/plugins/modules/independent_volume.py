from __future__ import annotations

from ..module_utils.connection import reject_empty
from ..module_utils.errors import HcpError, Json, immutable, invalid
from ..module_utils.lookup import find_independent_volume
from ..module_utils.named import Candidates
from ..module_utils.reconciler import METADATA_SPEC, WAIT_SPEC, Reconciler, Step, given

DOCUMENTATION = """
module: independent_volume
short_description: Create, grow and delete a volume that belongs to no VM
description:
  - An independent volume keeps its data when a VM is deleted or replaced. Attach it with
    C(lotuscloud.hcp.volume_attachment).
  - An omitted option leaves the volume's value alone. The module never replaces a volume, and fails if the task asks
    for a smaller size, another zone, another storage class or another key.
author: LotusCloud
extends_documentation_fragment: [lotuscloud.hcp.hcp, lotuscloud.hcp.hcp.wait, lotuscloud.hcp.hcp.metadata]
options:
  name:
    description: The volume's name. An existing volume can also be given by ID or LRN.
    type: str
    required: true
  state:
    description:
      - C(absent) deletes the volume and its data. It must be detached and have no snapshots.
      - The task then fails if the volume lacks one of I(labels), or has another size, zone, storage class or key.
    type: str
    choices: [present, absent]
    default: present
  size_gib:
    description: The size, which can only grow. Required to create the volume, unless it is a copy.
    type: int
  zone:
    description: The zone. Defaults to that of I(near_vm) or of the source.
    type: str
  storage_class:
    description: One of the zone's storage classes. Defaults to the storage of boot disks.
    type: str
  deletion_protection:
    description: Whether HCP refuses to delete the volume.
    type: bool
  near_vm:
    description: A VM that must be able to attach the volume. It applies only to a new volume.
    type: str
  from_volume:
    description: The independent volume to clone. It applies only to a new volume.
    type: str
  from_snapshot:
    description: The volume snapshot to restore. It applies only to a new volume.
    type: str
  from_backup:
    description: The backup to restore. It applies only to a new volume.
    type: str
  backup_disk:
    description: The disk of I(from_backup) to restore, if it has several.
    type: str
  key:
    description: The name, ID or LRN of the key to encrypt the volume with. A copy has the key of its source.
    type: str
"""

EXAMPLES = """
- name: Create a volume that outlives the database's VM
  lotuscloud.hcp.independent_volume:
    name: data
    size_gib: 100
    near_vm: db-1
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

REFERENCES = ("near_vm", "from_volume", "from_snapshot", "from_backup", "key")
CREATE_ONLY = ("zone", "storage_class", "backup_disk", *REFERENCES)
ARGUMENT_SPEC = {
    **WAIT_SPEC,
    **METADATA_SPEC,
    "name": {"type": "str", "required": True},
    "state": {"type": "str", "choices": ["present", "absent"], "default": "present"},
    "size_gib": {"type": "int"},
    "deletion_protection": {"type": "bool"},
    **{name: {"type": "str"} for name in CREATE_ONLY},
    "key": {"type": "str", "no_log": False},
}


class IndependentVolume(Reconciler):
    result_key = "volume"
    validates_fields_first = True

    def find(self) -> Json | None:
        reject_empty(self.options, *CREATE_ONLY)
        return find_independent_volume(self.client, self.project, self.options["name"])

    def summary(self, current: Json) -> Json:
        names = ("name", "size_gib", "description", "labels", "deletion_protection")
        return given({name: current.get(name) for name in names})

    def create(self) -> list[Step]:
        names = ("name", "size_gib", "deletion_protection", *CREATE_ONLY)
        body = given({**{name: self.options[name] for name in names}, **self.metadata(None)})
        if not body.keys() & {"size_gib", "from_volume", "from_snapshot", "from_backup"}:
            raise invalid(f"the independent volume {body['name']} does not exist", "set size_gib to create it")
        return [Step("create", "POST", self.project + "/volumes", body, body, references=REFERENCES)]

    def update(self, current: Json) -> list[Step]:
        if current["state"] in ("error", "deleting"):
            raise HcpError("CONFLICT", "in_error", f"the volume's state is {current['state']}",
                           "retry its last job, or delete the volume")
        if current["state"] == "missing":
            raise HcpError("CONFLICT", "volume_missing", "the volume no longer exists on the hypervisor",
                           "restore it from a backup, or attach it to a VM once its disk is back")
        self.check_location(current)
        path, size, steps = f"{self.project}/volumes/{current['id']}", self.options["size_gib"], []
        if size is not None and size < current["size_gib"]:
            raise immutable("size_gib", current["size_gib"], size, "a volume cannot be shrunk")
        stored = {"description": "", "labels": {}, "deletion_protection": False, **current}
        wanted = given({**self.metadata(stored), "deletion_protection": self.options["deletion_protection"]})
        if body := {name: value for name, value in wanted.items() if value != stored[name]}:
            steps.append(Step("update", "PATCH", path, body, body))
        if size is not None and size > current["size_gib"]:
            steps.append(Step("grow", "POST", path + "/grow", {"size_gib": size}, {"size_gib": size}))
        return steps

    def check_identity(self, current: Json) -> None:
        self.check_location(current)
        if self.options["size_gib"] not in (None, current["size_gib"]):
            raise immutable("size_gib", current["size_gib"], self.options["size_gib"])

    def check_location(self, current: Json) -> None:
        remedy = "restore the value, or create another volume and copy the data to it"
        zone, storage_class = self.options["zone"], self.options["storage_class"]
        if storage_class and storage_class not in (current.get("storage_class"), current.get("migrated_to")):
            raise immutable("storage_class", current.get("storage_class", "none"), storage_class, remedy)
        key, key_id = self.options["key"], current.get("key")
        if key and (not key_id or Candidates(self.client, self.project, "key").resolve(key, key_id) != key_id):
            raise immutable("key", key_id or "none", key, remedy)
        if zone and zone != current["zone"]:
            zones = Candidates(self.client, self.project, "zone")
            if not zones.resolve(zone) or zones.resolve(zone) != zones.resolve(current["zone"]):
                raise immutable("zone", current["zone"], zone, remedy)

    def delete(self, current: Json) -> list[Step]:
        if current["state"] == "deleting":
            return []
        is_attached_in_check_mode = self.module.check_mode and current["state"] == "attached"
        if is_attached_in_check_mode:
            self.module.warn("the volume is attached; check mode assumes that an earlier task detaches it")
        path = f"{self.project}/volumes/{current['id']}"
        return [Step("delete", "DELETE", path, can_dry_run=not is_attached_in_check_mode)]


if __name__ == "__main__":
    IndependentVolume.run(ARGUMENT_SPEC)
