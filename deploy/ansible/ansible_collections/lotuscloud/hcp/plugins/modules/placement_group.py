from __future__ import annotations

from ..module_utils.api import refers_to
from ..module_utils.errors import Json, immutable, invalid
from ..module_utils.reconciler import Reconciler, Step

DOCUMENTATION = """
module: placement_group
short_description: Create and delete a placement group
description:
  - A placement group keeps VMs on different hosts or on the same host, or spreads them over zones.
  - A VM joins a group when it is created.
author: LotusCloud
extends_documentation_fragment: [lotuscloud.hcp.hcp]
options:
  name:
    description: The group's name. An existing group can also be given by ID or LRN.
    type: str
    required: true
  state:
    description: Whether the group exists. C(absent) fails if the group differs from another option of the task.
    type: str
    choices: [present, absent]
    default: present
  rule:
    description: The placement rule. Required to create the group, and cannot be changed.
    type: str
    choices: [anti_affinity, affinity, zone_anti_affinity]
  soft:
    description: Whether the rule is best-effort, so that it never causes a VM to be rejected. Cannot be changed.
    type: bool
  max_per_zone:
    description: >-
      With the rule zone_anti_affinity, the maximum number of VMs in one zone. A new group defaults to 1.
      Cannot be changed.
    type: int
"""

EXAMPLES = """
- name: Keep the web servers on different hosts
  lotuscloud.hcp.placement_group:
    name: web
    rule: anti_affinity
"""

RETURN = """
placement_group:
  description: The group as the API returns it, or null. In check mode, it is the group before the change.
  returned: success
  type: dict
actions:
  description: The operations that the module performed, or would perform in check mode, in order.
  returned: success
  type: list
  elements: str
"""

ARGUMENT_SPEC = {
    "name": {"type": "str", "required": True},
    "state": {"type": "str", "choices": ["present", "absent"], "default": "present"},
    "rule": {"type": "str", "choices": ["anti_affinity", "affinity", "zone_anti_affinity"]},
    "soft": {"type": "bool"},
    "max_per_zone": {"type": "int"},
}


class PlacementGroup(Reconciler):
    result_key = "placement_group"

    def find(self) -> Json | None:
        groups = self.client.items(self.project + "/placement-groups")
        return next((group for group in groups if refers_to(self.options["name"], group)), None)

    def summary(self, current: Json) -> Json:
        summary = {"name": current["name"], "rule": current["rule"], "soft": bool(current["soft"])}
        if current.get("max_per_zone") is not None:
            summary["max_per_zone"] = current["max_per_zone"]
        return summary

    def create(self) -> list[Step]:
        if not self.options["rule"]:
            raise invalid(f"the placement group {self.options['name']} does not exist", "set rule to create it")
        body = self.summary(self.options)
        return [Step("create", "POST", self.project + "/placement-groups", body, body)]

    def update(self, current: Json) -> list[Step]:
        self.check_identity(current)
        return []

    def check_identity(self, current: Json) -> None:
        current = {"max_per_zone": 1, **current}
        for option in ("rule", "soft", "max_per_zone"):
            if self.options[option] not in (None, current[option]):
                raise immutable(option, current[option], self.options[option])

    def delete(self, current: Json) -> list[Step]:
        return [Step("delete", "DELETE", f"{self.project}/placement-groups/{current['id']}")]


if __name__ == "__main__":
    PlacementGroup.run(ARGUMENT_SPEC)
