from __future__ import annotations

from ..module_utils.api import Client
from ..module_utils.errors import Json
from ..module_utils.lookup import SELECTOR_SPEC, holds_name, select, with_ip_address
from ..module_utils.reconciler import run_info

DOCUMENTATION = """
module: vm_info
short_description: List VMs
description:
  - Returns the project's VMs that match all given options, with their volumes and snapshots.
  - VMs that are being deleted or are in the recycle bin are left out.
author: LotusCloud
extends_documentation_fragment: [lotuscloud.hcp.hcp, lotuscloud.hcp.hcp.selector]
options:
  name:
    description: Select only the VM with this name, ID or LRN.
    type: str
"""

EXAMPLES = """
- name: Find the running web servers
  lotuscloud.hcp.vm_info:
    labels: {tier: web}
    filter: state = running
  register: web
"""

RETURN = """
vms:
  description: The VMs as the API returns them, oldest first. Each also has C(ip_address), the address to connect to.
  returned: success
  type: list
  elements: dict
"""

ARGUMENT_SPEC = {**SELECTOR_SPEC, "name": {"type": "str"}}


def read(client: Client, options: Json) -> Json:
    vms = select(client, client.project_path() + "/vms", options)
    return {"vms": [with_ip_address(vm) for vm in vms if holds_name(vm)]}


if __name__ == "__main__":
    run_info(ARGUMENT_SPEC, read)
