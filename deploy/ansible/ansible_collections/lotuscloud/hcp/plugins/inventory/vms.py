from __future__ import annotations

import hashlib
import json
import re
from typing import Any

from ansible.errors import AnsibleError, AnsibleParserError
from ansible.plugins.inventory import BaseInventoryPlugin, Cacheable, Constructable
from ansible.utils.unsafe_proxy import wrap_var

from ..module_utils.api import Client
from ..module_utils.connection import CONNECTION_SPEC, Connection, reject_empty
from ..module_utils.errors import HcpError, Json, invalid
from ..module_utils.lookup import SELECTOR_SPEC, holds_name, select, with_ip_address

DOCUMENTATION = """
name: vms
short_description: Use HCP's VMs as the inventory
description:
  - The name of the configuration file must end in C(hcp.yml) or C(hcp.yaml). The connection options,
    I(projects), I(labels) and I(filter) can be templates, which can use lookups and extra variables.
  - Every host is in the groups C(hcp), C(hcp_project_PROJECT), C(hcp_zone_ZONE) and C(hcp_state_STATE), and in
    C(hcp_label_KEY_VALUE) for each label. Characters other than ASCII letters and digits become underscores.
  - The host variables are C(hcp_id), C(hcp_lrn), C(hcp_name), C(hcp_hostname), C(hcp_project), C(hcp_zone),
    C(hcp_state), C(hcp_power), C(hcp_labels), C(hcp_description), C(hcp_image), C(hcp_flavor), C(hcp_ip_address),
    C(hcp_addresses), C(hcp_networks), C(hcp_fixed_addresses), C(hcp_volumes), C(hcp_placement_group), C(hcp_owner),
    C(hcp_floating_ip), C(hcp_created_at) and C(hcp_expires_at). Their values are never evaluated as templates.
  - C(ansible_host) is the address that C(hcpctl vm ssh) would use. It is not set if the VM has no address.
    For a VM in a VPC that is its private address, unless you set I(address=public).
author: LotusCloud
extends_documentation_fragment: [lotuscloud.hcp.hcp, lotuscloud.hcp.hcp.selector, constructed, inventory_cache]
options:
  plugin:
    description: The name of this plugin.
    type: str
    choices: [lotuscloud.hcp.vms]
    required: true
  projects:
    description:
      - The names, IDs or LRNs of several projects. Mutually exclusive with I(project).
      - If there is no I(projects), I(project) or C(HCP_PROJECT), the inventory has every project of the caller.
    type: list
    elements: str
  address:
    description:
      - With C(public), C(ansible_host) is the VM's floating IP, which can be reached from outside its VPC.
      - A VM without a floating IP keeps its own address.
    type: str
    choices: [private, public]
    default: private
  hostname:
    description:
      - A Jinja expression for the host's name, without braces, such as C(hcp_name ~ '.example.org').
      - The default is the VM's name with I(project) or C(HCP_PROJECT), and otherwise C(NAME.PROJECT).
      - The VM's ID replaces a name that another VM or a group in the inventory has, that Ansible reserves (such as
        C(localhost)), or that has characters other than letters, digits, C(_), C(.) and C(-).
    type: str
"""

EXAMPLES = """
# The file web.hcp.yml
plugin: lotuscloud.hcp.vms
projects: [shop, blog]
labels: {env: prod}
filter: state = running
compose:
  ansible_user: "'debian'"
keyed_groups:
  - key: hcp_flavor.name
    prefix: flavor
groups:
  databases: hcp_labels.tier | default('') == 'db'
"""

# These can contain text from people or guests, and are marked so that Ansible never evaluates them.
VARIABLES = ("name", "hostname", "project", "zone", "labels", "description", "image", "flavor", "addresses",
             "placement_group", "owner")
GENERATED_VARIABLES = ("id", "lrn", "state", "power", "ip_address", "created_at", "expires_at")
TEMPLATED_OPTIONS = (*CONNECTION_SPEC, *SELECTOR_SPEC, "projects")
RESERVED_NAMES = r"localhost|127\.0\.0\.1|hcp_(project|zone|state|label)_\w*"


class InventoryModule(BaseInventoryPlugin, Constructable, Cacheable):  # type: ignore[misc]
    NAME = "lotuscloud.hcp.vms"

    def verify_file(self, path: str) -> bool:
        return path.endswith(("hcp.yml", "hcp.yaml")) and bool(super().verify_file(path))

    def parse(self, inventory: Any, loader: Any, path: str, cache: bool = True) -> None:
        super().parse(inventory, loader, path, cache)
        try:
            config = self._read_config_data(path)
            options = self.read_options(config)
            connection = Connection(options)
            projects = options["projects"] or ([connection.project] if connection.project else [])
            # The environment can change the result without changing the file.
            source = [connection.server, connection.credential, projects, options["labels"], options["filter"]]
            key = self.get_cache_key(path) + hashlib.sha256(json.dumps(source, default=str).encode()).hexdigest()[:16]
            vms = self._cache.get(key) if cache and self.get_option("cache") else None
            if vms is None:
                vms = fetch(Client(connection), projects, options)
                if self.get_option("cache"):
                    self._cache[key] = vms
        except HcpError as error:
            raise AnsibleParserError(str(error)) from None
        if "address" not in config and any(vm.get("floating_ips") for vm in vms):
            self.display.v("ansible_host is the private address; set 'address: public' to use the floating IPs.")
        self.inventory.add_group("hcp")
        for vm in vms:
            # ansible-core 2.14's get_option would strip the outer quotes of 'a' ~ hcp_name ~ 'b'.
            self.add_vm(vm, bool(options["projects"] or not projects), config.get("hostname"))

    def set_options(self, task_keys: Any = None, var_options: Any = None, direct: Json | None = None) -> None:
        """Evaluates the templates first, because Ansible would convert their text to the option's type."""
        self.templar.available_variables = var_options or {}
        for name in TEMPLATED_OPTIONS:
            if direct and name in direct:
                direct[name] = self.templar.template(direct[name])
                reject_empty(direct, name)
        super().set_options(task_keys=task_keys, var_options=var_options, direct=direct)

    def read_options(self, config: Json) -> Json:
        # A misspelled or empty selector would put more hosts in the inventory than was meant.
        known = self.get_options()
        for name, value in config.items():
            if name not in known:
                raise invalid(f"there is no option {name}", "see ansible-doc -t inventory " + self.NAME)
            if value is None:
                raise invalid(f"{name} is empty", "set a value, or omit the option")
        if config.get("address", "private") not in ("private", "public"):
            raise invalid(f"address cannot be {config['address']}", "use private or public")
        if "{{" in str(config.get("hostname")):
            raise invalid("hostname is a template", "use an expression without braces, such as 'db-' ~ hcp_name")
        options = {name: self.get_option(name) for name in TEMPLATED_OPTIONS}
        for project in options["projects"] or []:
            reject_empty({"an item of projects": project}, "an item of projects")
        if options["project"] and options["projects"]:
            raise invalid("project and projects are mutually exclusive", "set only one of them")
        return options

    def is_usable(self, name: str, vm: Json) -> bool:
        """Ansible merges hosts of one name, even across sources, and confuses a host with a group of its name."""
        if name in self.inventory.groups or name in map(self._sanitize_group_name, self.get_option("groups")):
            return False
        if name in self.inventory.hosts and self.inventory.hosts[name].vars.get("hcp_id", vm["id"]) != vm["id"]:
            return False
        return bool(re.fullmatch(r"\w[\w.-]*", name) and not re.fullmatch(RESERVED_NAMES, name))

    def add_vm(self, vm: Json, is_qualified: bool, hostname: str | None) -> None:
        variables = {"hcp_" + name: vm.get(name) for name in VARIABLES}
        variables.update(hcp_networks=vm.get("networks", []), hcp_volumes=vm.get("volumes", []),
                         hcp_fixed_addresses=vm.get("fixed_addresses", {}))
        variables = {name: wrap_var(value) for name, value in variables.items()}
        variables.update({"hcp_" + name: vm.get(name) for name in GENERATED_VARIABLES})
        variables["hcp_floating_ip"] = next(iter(vm.get("floating_ips", [])), None)
        public = variables["hcp_floating_ip"] if self.get_option("address") == "public" else None
        if public or vm["ip_address"]:
            variables["ansible_host"] = public or vm["ip_address"]

        host = f"{vm['name']}.{vm['project']}" if is_qualified else vm["name"]
        if hostname:
            try:
                host = str(self._compose(hostname, variables))
            except AnsibleError as error:
                if self.get_option("strict"):
                    raise
                self.display.warning(f"hostname cannot be evaluated: {error}")
                host = ""
        if not self.is_usable(host, vm):
            self.display.warning(f"The VM {vm['id']} is listed by its ID, because its name is taken or not usable.")
            host = vm["id"]
        host = "".join(host)  # This drops the mark, which ansible-inventory would print in place of the name.
        self.inventory.add_host(host, "hcp")
        for name, value in variables.items():
            self.inventory.set_variable(host, name, value)

        groups = [f"{name}_{vm[name]}" for name in ("project", "zone", "state")]
        for group in groups + [f"label_{key}_{value}" for key, value in vm["labels"].items()]:
            self.inventory.add_host(host, self.inventory.add_group("hcp_" + re.sub(r"[^A-Za-z0-9]", "_", group)))
        strict = self.get_option("strict")
        self._set_composite_vars(self.get_option("compose"), variables, host, strict)
        self._add_host_to_composed_groups(self.get_option("groups"), variables, host, strict)
        self._add_host_to_keyed_groups(self.get_option("keyed_groups"), variables, host, strict)


def fetch(client: Client, projects: list[str], options: Json) -> list[Json]:
    """Returns the selected VMs, each with the name of its project in place of the ID."""
    names = {project["id"]: project["name"] for project in client.get("/v1/whoami")["projects"]}
    if not projects and not names:
        raise invalid("the caller has no role in any project", "use a tenant's credentials, or set project")
    vms = {}
    for project in projects or names:
        for vm in filter(holds_name, select(client, client.project_path(project) + "/vms", options)):
            vms[vm["id"]] = {**with_ip_address(vm), "project": names.get(vm["project"], project)}
    return sorted(vms.values(), key=lambda vm: str(vm["id"]))  # IDs sort by creation time.
