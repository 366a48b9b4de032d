import type { ReactNode } from "react";
import type { Accepted, Schemas, VM } from "@/api/types";
import { OperationButton } from "@/forms/buttons";
import { flags, named } from "@/forms/command";
import { nameField, type Field, type Operation } from "@/forms/operation";
import { Affected } from "@/kinds/related";
import { useWorkspace, type Workspace } from "@/session/workspace";
import { dateTime, sizes } from "@/ui/format";
import { Section } from "@/ui/page";
import { Status } from "@/ui/status";
import { Table, type Column } from "@/ui/table";
import { Time } from "@/ui/text";

type Snapshot = Schemas["SnapshotView"];

const columns: Column<Snapshot>[] = [
  ["Name", (snapshot): ReactNode => <span className="font-medium">{snapshot.name}</span>],
  ["State", (snapshot): ReactNode => <Status state={snapshot.state} />],
  ["Content", (snapshot): ReactNode => (snapshot.has_memory ? "Disks and memory" : "Disks")],
  ["Created", (snapshot): ReactNode => <Time at={snapshot.created_at} />],
];

const effects = { revert: "is reverted too", overwrite: "is detached now, but is overwritten", detach: "is detached" };

/** Takes the VM of the dry run, which is current even if the page is not. */
function stateAfter(vm: VM, { has_memory: hasMemory, flavor }: Snapshot): (string | false)[] {
  const text = (each: VM["flavor"]): string => `${each.name} (${sizes(each)})`;
  return [
    hasMemory ? "is running, from the memory in the snapshot" : "is stopped, because the snapshot has no memory",
    text(flavor) !== text(vm.flavor) && `has the flavor ${text(flavor)} instead of ${text(vm.flavor)}`,
  ];
}

function take({ api, can }: Workspace, vm: VM): Operation {
  const fields: Field[] = [nameField, { name: "memory", type: "boolean", label: "Include the memory" }];
  return {
    label: "Take snapshot",
    title: `Take a snapshot of VM ${vm.name}`,
    isAllowed: can("vm.snapshot", vm.id),
    about: <p>A snapshot stays on the hypervisor, and is deleted with its VM. To survive those, create a backup.</p>,
    fields,
    call: (body) => ({ method: "POST", path: `${api}/vms/${vm.id}/snapshots`, body }),
    command: (values) => ["vm", "snapshot", "create", vm.id, ...named(fields, values)],
  };
}

function operations({ api, can }: Workspace, vm: VM, snapshot: Snapshot): Operation[] {
  const path = `${api}/vms/${vm.id}/snapshots/${snapshot.id}`;
  const fields: Field[] = [{ name: "overwrite_detached_volumes", type: "boolean", advanced: true }];
  return [
    {
      label: "Revert",
      title: `Revert VM ${vm.name} to ${snapshot.name}`,
      isAllowed: can("vm.revert", vm.id),
      isDanger: true,
      about: (
        <p>
          Everything that {vm.name} has written since {dateTime(snapshot.created_at)} is lost.
        </p>
      ),
      fields,
      call: (body) => ({ method: "POST", path: `${path}/revert`, body }),
      command: (values) => ["vm", "snapshot", "revert", vm.id, snapshot.id, ...flags(fields, values)],
      effects: ({ job, resource }: Accepted<VM>) => [job.volumes ?? [], stateAfter(resource, snapshot)],
      confirmed: ({ job }: Accepted<VM>) => ({ confirmed_volumes: job.volumes?.map(({ id }) => id) ?? [] }),
      preview: ({ job, resource }: Accepted<VM>) => (
        <>
          <Affected title="Afterwards, the VM:" items={stateAfter(resource, snapshot)} />
          <Affected
            title="These volumes are affected:"
            items={job.volumes?.map(({ name, effect }) => `${name} ${effects[effect]}`) ?? []}
          />
        </>
      ),
    },
    {
      label: "Delete",
      title: `Delete snapshot ${snapshot.name}`,
      isAllowed: can("vm.delete_snapshot", vm.id),
      isDanger: true,
      about: (
        <p>
          The VM {vm.name} keeps its data, but can no longer be reverted to {dateTime(snapshot.created_at)}.
        </p>
      ),
      call: () => ({ method: "DELETE", path }),
      command: () => ["vm", "snapshot", "delete", vm.id, snapshot.id],
    },
  ];
}

export function Snapshots({ vm }: { vm: VM }): ReactNode {
  const workspace = useWorkspace();
  return (
    <Section title="Snapshots" actions={<OperationButton operation={take(workspace, vm)} />}>
      <Table
        noun="snapshots"
        columns={columns}
        rows={vm.snapshots}
        operations={(snapshot) => operations(workspace, vm, snapshot)}
      />
    </Section>
  );
}
