import type { ReactNode } from "react";
import type { Schemas, VM } from "@/api/types";
import { Buttons, OperationButton } from "@/forms/buttons";
import { textOf } from "@/forms/draft";
import type { Operation } from "@/forms/operation";
import { checkUnchanged } from "@/forms/update";
import { Reference, References } from "@/kinds/reference";
import { useWorkspace, type Workspace } from "@/session/workspace";
import { Properties, Section } from "@/ui/page";
import { Status } from "@/ui/status";
import { Table, type Column } from "@/ui/table";
import { vmFields } from "./create";

type NIC = Schemas["NICView"] & { id: string };

const columns: Column<NIC>[] = [
  [
    "Network",
    (nic): ReactNode => (nic.subnet ? <Reference kind="subnet" id={nic.subnet} /> : (nic.network ?? "Default network")),
  ],
  ["State", (nic): ReactNode => <Status state={nic.state} />],
  ["Addresses", (nic): ReactNode => [nic.address, nic.ipv6_address].filter(Boolean).join(", ")],
  ["MAC address", (nic): ReactNode => nic.mac],
];

function addNIC({ api, can }: Workspace, vm: VM): Operation {
  return {
    label: "Add NIC",
    title: `Add a NIC to VM ${vm.name}`,
    isAllowed: can("vm.add_nic"),
    fields: [
      { name: "network", type: "string", required: true, suggests: ["subnet", "network"], label: "Subnet or network" },
      { name: "address", type: "string", doc: "A static IP address, or auto for the next free one" },
    ],
    call: (body) => ({ method: "POST", path: `${api}/vms/${vm.id}/nics`, body }),
    command: ({ network, address }) => [
      "vm",
      "nic",
      "add",
      vm.name,
      [network, address].filter(Boolean).map(textOf).join("="),
    ],
  };
}

function removeNIC({ api, can }: Workspace, vm: VM, nic: NIC): Operation {
  return {
    label: "Remove",
    title: `Remove a NIC from VM ${vm.name}`,
    isAllowed: can("vm.remove_nic"),
    isDanger: true,
    about: (
      <p>
        The VM loses the NIC {nic.mac}
        {nic.address && ` and its address ${nic.address}`}.
      </p>
    ),
    call: () => ({ method: "DELETE", path: `${api}/vms/${vm.id}/nics/${encodeURIComponent(nic.mac)}` }),
    command: () => ["vm", "nic", "remove", vm.id, nic.mac],
  };
}

function setSecurityGroups(workspace: Workspace, vm: VM): Operation {
  const path = `${workspace.api}/vms/${vm.id}`;
  return {
    label: "Set security groups",
    title: `Set the security groups of VM ${vm.name}`,
    isAllowed:
      workspace.can("vm.set_security_groups") &&
      vm.port_security !== false &&
      Boolean(vm.nics?.some((nic) => nic.subnet)),
    fields: vmFields(workspace, { security_groups: {} }),
    initial: vm,
    isUpdate: true,
    async call(patch) {
      await checkUnchanged(workspace.scope, path, vm, patch);
      return { method: "PUT", path: `${path}/security-groups`, body: { security_groups: patch.security_groups ?? [] } };
    },
    command({ security_groups: groups = vm.security_groups }) {
      return ["vm", "security-groups", groups ? "set" : "clear", vm.name, ...((groups ?? []) as string[])];
    },
  };
}

export function Networking({ vm }: { vm: VM }): ReactNode {
  const workspace = useWorkspace();
  const { nics = [], security_groups: groups, floating_ips: floating } = vm;
  return (
    <Section
      title="NICs"
      actions={
        <Buttons>
          <OperationButton operation={setSecurityGroups(workspace, vm)} />
          <OperationButton operation={addNIC(workspace, vm)} />
        </Buttons>
      }
    >
      <Table
        noun="NICs"
        empty="The VM is on the default network."
        columns={columns}
        rows={nics.map((nic) => ({ ...nic, id: nic.mac }))}
        nameOf={(nic) => `NIC ${nic.mac}`}
        operations={(nic) => [removeNIC(workspace, vm, nic)]}
      />
      {(groups ?? floating) && (
        <Properties
          items={[
            ["Security groups", groups && <References kind="security-group" ids={groups} />],
            ["Floating IPs", floating && <References kind="floating-ip" ids={floating} />],
          ]}
        />
      )}
    </Section>
  );
}
