from __future__ import annotations

from ..module_utils.api import Client
from ..module_utils.errors import Json
from ..module_utils.lookup import SELECTOR_SPEC, find_kind, name_scope, read_path, select, split_name, within
from ..module_utils.reconciler import run_info

DOCUMENTATION = """
module: resource_info
short_description: List the resources of any kind
description:
  - Returns the project's resources of one kind that match all given options, and the kind's description.
author: LotusCloud
extends_documentation_fragment: [lotuscloud.hcp.hcp, lotuscloud.hcp.hcp.selector]
options:
  kind:
    description: The kind, such as C(ssh-key) or C(subscription).
    type: str
    required: true
  name:
    description:
      Select only the resource with this name, ID or LRN. A name that is unique only within a parent
      selects all that have it, unless it has the form C(PARENT/NAME).
    type: str
"""

EXAMPLES = """
- name: List the team's SSH keys
  lotuscloud.hcp.resource_info:
    kind: ssh-key
    labels: {team: web}
  register: keys
"""

RETURN = """
resources:
  description: The resources as the API returns them, oldest first.
  returned: success
  type: list
  elements: dict
kind:
  description: The kind as C(GET /v1/kinds) describes it, with its fields.
  returned: success
  type: dict
"""

ARGUMENT_SPEC = {**SELECTOR_SPEC, "kind": {"type": "str", "required": True}, "name": {"type": "str"}}


def read(client: Client, options: Json) -> Json:
    kind = find_kind(client, options["kind"])
    parent, name = split_name(kind, options["name"]) if options["name"] else ("", options["name"])
    resources = select(client, read_path(client, kind), {**options, "name": name})
    if parent and (scope := name_scope(kind)):
        resources = within(client, scope, parent, resources)
    return {"kind": kind, "resources": resources}


if __name__ == "__main__":
    run_info(ARGUMENT_SPEC, read)
