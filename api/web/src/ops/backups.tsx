import type { ReactNode } from "react";
import { useApi } from "@/api/queries";
import type { Schemas } from "@/api/types";
import { OperationButton } from "@/forms/buttons";
import type { Operation, Result } from "@/forms/operation";
import { useWorkspace, type Workspace } from "@/session/workspace";
import { bytes, sentence } from "@/ui/format";
import { Loaded, Notice } from "@/ui/notice";
import { Page } from "@/ui/page";
import { Status } from "@/ui/status";
import { Table, type Column } from "@/ui/table";
import { Time } from "@/ui/text";
import { Name } from "./operations";

type Backups = Schemas["SystemBackups"];
type Backup = Schemas["SystemBackup"];

const keyStates: Record<Backup["master_key"], string> = {
  exported: "Exported",
  not_exported: "Not exported",
  in_vault: "In Vault",
  unknown: "Unknown",
};

const columns: Column<Backup>[] = [
  ["Name", (backup): ReactNode => <Name item={backup} />],
  ["State", ({ state }): ReactNode => <Status state={state} tone={state === "held" ? "warn" : undefined} />],
  ["Created", (backup): ReactNode => <Time at={backup.created_at} />],
  ["Size", (backup): ReactNode => bytes(backup.bytes)],
  ["Verified", (backup): ReactNode => (backup.verified ? "Yes" : <Status state="damaged" tone="bad" />)],
  ["Nodes", (backup): ReactNode => backup.nodes.join(", ")],
  ["Target", (backup): ReactNode => backup.target ?? "Not copied"],
  ["Master key", (backup): ReactNode => keyStates[backup.master_key]],
  ["Note", (backup): ReactNode => backup.warning && sentence(backup.warning), "rare"],
];

function backupResult({ pending, error }: Backups): Result {
  if (error) return { state: "failed", notes: [error] };
  return { state: pending ? "running" : "succeeded" };
}

function backUp({ api, can }: Workspace): Operation {
  const path = `${api}/system/backups`;
  return {
    label: "Back up now",
    title: "Back up HCP",
    isAllowed: can("ops.system.backup"),
    about: (
      <p>HCP writes a backup, verifies it with a test restore, and then copies it to the default backup target.</p>
    ),
    call: () => ({ method: "POST", path }),
    command: () => ["system", "backup", "create"],
    result: backupResult,
    follow: () => path,
  };
}

function remove({ api, can }: Workspace, { name, state }: Backup): Operation {
  return {
    label: "Delete",
    title: `Delete backup ${name}`,
    isAllowed: can("ops.system.backup"),
    isDisabled: state === "deleting",
    isDanger: true,
    confirmName: name,
    about: (
      <p>
        The backup <strong>{name}</strong> is deleted from the nodes and from the backup target.
        {state === "held" && " It may have the only copy of keys and secrets that a restore has lost."}
      </p>
    ),
    call: () => ({ method: "DELETE", path: `${api}/system/backups/${name}` }),
    command: () => ["system", "backup", "delete", name],
    result: () => ({ state: "started" }),
  };
}

function Notices({ all }: { all: Backups }): ReactNode {
  return (
    <>
      {all.error && <Notice tone="bad">{sentence(`The last backup has failed: ${all.error}`)}</Notice>}
      {all.copy_error && <Notice tone="bad">{sentence(`The copy to the target has failed: ${all.copy_error}`)}</Notice>}
      {all.pending && !all.error && <Notice tone="busy">A backup is in progress.</Notice>}
      {all.backups.some((backup) => backup.state === "held") && (
        <Notice tone="warn">
          The database does not know the held backups, as after the restore of an earlier one. They may have the only
          copy of later keys and secrets, so they stay until you delete them.
        </Notice>
      )}
      {all.backups[0]?.master_key === "not_exported" && (
        <Notice tone="warn">
          No backup can be restored without its master key. Run hcpd key export on a node, and keep that file away from
          the servers and the backups.
        </Notice>
      )}
    </>
  );
}

export function BackupsPage(): ReactNode {
  const workspace = useWorkspace();
  const result = useApi<Backups>(`${workspace.api}/system/backups`, { every: 3000 });
  return (
    <Page
      title="System backups"
      summary="HCP's backups of its database, the messages of queues and the image files."
      actions={<OperationButton operation={backUp(workspace)} isPrimary />}
    >
      <Loaded result={result}>
        {(all) => (
          <>
            <Notices all={all} />
            <Table
              noun="backups"
              empty="HCP has no backup of itself yet."
              columns={columns}
              rows={all.backups}
              operations={(backup) => [remove(workspace, backup)]}
            />
          </>
        )}
      </Loaded>
    </Page>
  );
}
