// The routes that the backup service adds to its kinds. GET /v1/kinds does not describe them.
import type { ReactNode } from "react";
import { problemOf } from "@/api/client";
import { useApi } from "@/api/queries";
import type { Accepted, Resource, Schemas, VM } from "@/api/types";
import { named } from "@/forms/command";
import { textOf } from "@/forms/draft";
import type { Field, Operation } from "@/forms/operation";
import { Reference } from "@/kinds/reference";
import { Affected } from "@/kinds/related";
import { useWorkspace, type Workspace } from "@/session/workspace";
import { dateTime, sentence } from "@/ui/format";
import { Notice } from "@/ui/notice";
import { vmFields } from "./create";

export function backupOperations(workspace: Workspace, kindName: string, resource: Resource): Operation[] {
  if (kindName === "backup-schedule") return [run(workspace, resource)];
  const backup = resource as Schemas["Backup"];
  if (kindName !== "backup" || backup.volume || backup.share_id) return [];
  return [restore(workspace, backup), ...(backup.vm ? [restoreInPlace(workspace, backup, backup.vm)] : [])];
}

/** Returns the noun and the ID of a backup's source, and the action that reads it. */
function sourceOf(backup: Schemas["Backup"]): [noun: string, id: string | undefined, action: string] {
  if (backup.share_id) return ["share", backup.share_id, "share.read"];
  if (backup.volume) return ["volume", backup.volume, "vm.list_volumes"];
  return ["VM", backup.vm, "vm.get"];
}

/** Warns before the deletion of a backup whose source has been deleted. */
export function LastCopy({ backup }: { backup: Schemas["Backup"] }): ReactNode {
  const { api, can } = useWorkspace();
  const [noun, id, action] = sourceOf(backup);
  // Without the right to read it, a source that exists would not be found either.
  const source = useApi<{ lifecycle?: string }>(`${api}/${noun.toLowerCase()}s/${id}`, {
    enabled: Boolean(id) && can(action),
  });
  const isGone =
    !id ||
    problemOf(source.error)?.status === 404 ||
    ["binned", "deleting", "deleted"].includes(source.data?.lifecycle ?? "");
  return (
    isGone && (
      <Notice tone="warn">
        The {noun} {backup.source} is gone, so this may be the last copy of its data.
      </Notice>
    )
  );
}

function restore(workspace: Workspace, backup: Schemas["Backup"]): Operation {
  const settings = vmFields(workspace, {
    name: { label: "Name of the new VM" },
    flavor: { required: false, doc: "By default, that of the original VM" },
    zone: { doc: "By default, that of the original VM" },
    networks: { doc: "By default, those of the original VM" },
    power: {},
    description: { advanced: true, doc: "By default, that of the original VM" },
    labels: { advanced: true, doc: "By default, those of the original VM" },
  });
  const doc = "Leave out the labels of the original VM, so that no selector matches the new one";
  const fields: Field[] = [...settings, { name: "no_labels", type: "boolean", advanced: true, doc }];
  return {
    label: "Restore as a new VM",
    title: `Restore backup ${backup.name} as a new VM`,
    isAllowed: workspace.can("backup.restore"),
    isDisabled: !backup.usable,
    fields,
    call: (body) => ({ method: "POST", path: `${workspace.api}/backups/${backup.id}/restore`, body }),
    command: (values) => ["backup", "restore", backup.id, ...named(fields, values)],
    preview: ({ resource }: Accepted<Partial<VM> | undefined>) => (
      <Affected
        title="The new VM gets these labels, and whatever selects VMs by them includes it:"
        items={Object.entries(resource?.labels ?? {}).map(([key, value]) => `${key}=${value}`)}
      />
    ),
    next: (accepted: Accepted) => `${workspace.home}/vms/${accepted.resource_id}`,
  };
}

function restoreInPlace({ api, can }: Workspace, backup: Schemas["Backup"], vm: string): Operation {
  const diskName = (disk: Schemas["RestoredDisk"]): string =>
    disk.volume_name ? `volume ${disk.volume_name}` : `disk ${textOf(disk.disk)}`;
  return {
    label: "Restore in place",
    title: `Restore backup ${backup.name} in place`,
    isAllowed: can("vm.restore_in_place"),
    isDisabled: !backup.usable,
    isDanger: true,
    // The backup's source is the name that the VM had, which another VM may have now.
    about: (
      <p>
        The VM <Reference kind="vm" id={vm} /> is stopped while its disks are overwritten.
      </p>
    ),
    call: () => ({ method: "POST", path: `${api}/vms/${vm}/restore-in-place`, body: { backup: backup.id } }),
    command: () => ["vm", "restore-in-place", vm, "--backup", backup.id],
    effects: ({ disks }: Schemas["RestorePlan"]) => disks,
    preview: ({ disks, taken_at: takenAt }: Schemas["RestorePlan"]) => (
      <>
        <Affected
          title={`These lose everything that was written since ${dateTime(takenAt)}:`}
          items={disks.filter((disk) => disk.action === "overwrite").map(diskName)}
        />
        <Affected
          title="These are not changed:"
          items={disks.filter((disk) => disk.action !== "overwrite").map(diskName)}
        />
      </>
    ),
  };
}

function run({ api, can }: Workspace, schedule: Resource): Operation {
  return {
    label: "Run now",
    title: `Run backup schedule ${schedule.name}`,
    isAllowed: can("backup_schedule.run", schedule.id),
    about: <p>HCP starts a backup of each source of the schedule.</p>,
    call: () => ({ method: "POST", path: `${api}/backup-schedules/${schedule.id}/run` }),
    command: () => ["backup-schedule", "run", schedule.id],
    result: ({ backups }: Schemas["ScheduleRun"]) => ({
      state: backups.length === 0 || backups.some((backup) => backup.error) ? "failed" : "started",
    }),
    reveal: ({ backups }: Schemas["ScheduleRun"]) =>
      backups.length === 0 ? (
        <Notice tone="warn">The schedule has no source, so no backup was started.</Notice>
      ) : (
        backups.map(({ source = "", name = "", error }) => (
          <Notice key={source} tone={error ? "bad" : "busy"}>
            {source}: {error ? sentence(error) : `The backup ${name} has started.`}
          </Notice>
        ))
      ),
  };
}
