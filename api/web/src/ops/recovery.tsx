import type { ReactNode } from "react";
import { Link } from "wouter";
import { useApi } from "@/api/queries";
import type { Schemas } from "@/api/types";
import { OperationButton } from "@/forms/buttons";
import { flags } from "@/forms/command";
import { reasonField, type Field, type Operation, type Result } from "@/forms/operation";
import { useWorkspace, type Workspace } from "@/session/workspace";
import { count, sentence } from "@/ui/format";
import { Loaded, Notice } from "@/ui/notice";
import { Page } from "@/ui/page";
import { Table, type Column } from "@/ui/table";
import { Time } from "@/ui/text";

type Orphan = Schemas["ProviderOrphan"];
type Adopted = Schemas["AdoptedOrphans"];

/** A restore can leave far more orphans than a page can draw. */
const mostShown = 500;

const nameOf = (orphan: Orphan): string => orphan.name ?? orphan.id;

function columns(all: Orphan[]): Column<Orphan>[] {
  const names = new Map(all.map((orphan) => [orphan.id, `${orphan.kind} ${nameOf(orphan)}`]));
  return [
    ["Name", (orphan): ReactNode => <span title={orphan.id}>{nameOf(orphan)}</span>],
    ["Kind", (orphan): ReactNode => orphan.kind],
    ["Project", (orphan): ReactNode => orphan.project_name ?? orphan.project ?? "Unknown"],
    ["Owner", (orphan): ReactNode => orphan.owner, "rare"],
    ["Part of", ({ parent }): ReactNode => parent && (names.get(parent) ?? parent), "rare"],
    ["Created", (orphan): ReactNode => orphan.created_at && <Time at={orphan.created_at} />, "rare"],
    ["Provider", (orphan): ReactNode => orphan.provider, "rare"],
    ["Obstacle", (orphan): ReactNode => orphan.obstacle && sentence(orphan.obstacle), "rare"],
  ];
}

const refusals = ({ refused }: Adopted): string[] =>
  refused.slice(0, 20).map((orphan) => `${orphan.kind} ${nameOf(orphan)}: ${orphan.obstacle}`);

function adoptionResult(result: Adopted): Result {
  const notes = [...refusals(result), result.has_more ? "More orphans are left, so adopt again" : undefined];
  if (result.refused.length > 0 || result.has_more) {
    return { state: result.adopted.length > 0 ? "degraded" : "failed", notes };
  }
  return { state: result.adopted.some((orphan) => orphan.job_id) ? "started" : "succeeded" };
}

function adoptionPreview(result: Adopted): ReactNode {
  const names = result.adopted.slice(0, 20).map((orphan) => `${orphan.kind} ${nameOf(orphan)}`);
  return (
    <>
      <p>
        HCP adopts {count(result.adopted.length, "orphan")}
        {names.length > 0 && `: ${names.join(", ")}`}
        {names.length < result.adopted.length && ", and more"}.
      </p>
      {refusals(result).map((text) => (
        <Notice key={text} tone="warn">
          {text}
        </Notice>
      ))}
    </>
  );
}

function adopt({ api, can }: Workspace, label: string, selection: object, args: string[], fields: Field[]): Operation {
  return {
    label,
    title: label,
    isAllowed: can("ops.cluster.adopt"),
    about: <p>An orphan returns with its parts, what belongs to it and what it needs.</p>,
    fields,
    call: (values) => ({ method: "POST", path: `${api}/system/orphans/adopt`, body: { ...selection, ...values } }),
    command: (values) => ["system", "adopt", ...args, ...flags(fields, values)],
    preview: adoptionPreview,
    result: adoptionResult,
  };
}

function operations(workspace: Workspace, orphan: Orphan): Operation[] {
  const { api, can } = workspace;
  const fields: Field[] = [{ name: "name", type: "string", doc: "A new name, if its own is taken" }];
  if (!orphan.has_record) {
    fields.unshift({
      name: "project",
      type: "string",
      required: !orphan.project,
      choices: { path: `${api}/projects` },
    });
    fields.push({ name: "zone", type: "string", advanced: true, choices: { path: `${api}/zones` } });
  }
  const { project } = orphan;
  return [
    adopt(workspace, "Adopt", { ids: [orphan.id] }, [orphan.id], fields),
    ...(project ? [adopt(workspace, "Adopt the project's orphans", { project }, ["--project", project], [])] : []),
    {
      label: "Forget",
      title: `Forget ${orphan.kind} ${nameOf(orphan)}`,
      isAllowed: can("ops.cluster.adopt"),
      isDisabled: orphan.provider !== "",
      isDanger: true,
      confirmName: nameOf(orphan),
      about: <p>HCP discards its record and those of its parts. The record of a key or a secret is its only copy.</p>,
      fields: [reasonField],
      call: (values) => ({
        method: "POST",
        path: `${api}/system/orphans/forget`,
        body: { ids: [orphan.id], ...values },
      }),
      command: (values) => ["system", "forget", orphan.id, ...flags([reasonField], values)],
    },
  ];
}

export function OrphansPage(): ReactNode {
  const workspace = useWorkspace();
  const result = useApi<Schemas["ProviderOrphans"]>(`${workspace.api}/system/orphans`, { every: 60_000 });
  return (
    <Page
      title="Orphans"
      summary="What this installation has created, and its database has no record of, as after a restore."
      actions={<OperationButton operation={adopt(workspace, "Adopt all", { all: true }, ["--all"], [])} isPrimary />}
    >
      <Loaded result={result}>
        {({ items, uncompared }) => (
          <>
            {uncompared.length > 0 && (
              <Notice tone="warn">
                The list may lack orphans of {uncompared.join(", ")}. HCP compares a provider once it is reachable, and
                some only after you have resumed.
              </Notice>
            )}
            <Table
              noun="orphans"
              empty={uncompared.length > 0 ? "No orphans are known yet." : undefined}
              columns={columns(items)}
              rows={items.slice(0, mostShown)}
              nameOf={nameOf}
              operations={(orphan) => operations(workspace, orphan)}
            />
            {items.length > mostShown && (
              <p className="text-quiet">
                These are the first {mostShown} of {count(items.length, "orphan")}. hcpctl system orphans lists all.
              </p>
            )}
          </>
        )}
      </Loaded>
    </Page>
  );
}

function resume({ api, can }: Workspace): Operation {
  return {
    label: "Resume",
    title: "Leave observe mode",
    isAllowed: can("ops.system.resume"),
    about: <p>Jobs resume, and HCP reconciles the providers with its database. Self-service access is disabled.</p>,
    fields: [reasonField],
    call: (body) => ({ method: "POST", path: `${api}/system/resume`, body }),
    command: (values) => ["system", "resume", ...flags([reasonField], values)],
  };
}

/** Leads through the runbook after a restore. */
export function NextStep({ step }: { step: Schemas["RestoreStep"] }): ReactNode {
  const workspace = useWorkspace();
  return (
    <Notice tone="warn">
      <p className="font-medium">Next step of the restore: {step.message}.</p>
      <p className="code">{step.command}</p>
      {/system (adopt|orphans)/.test(step.command) && (
        <Link href="/ops/orphans" className="link">
          Show the orphans
        </Link>
      )}
      {step.reason === "observe_mode" && <OperationButton operation={resume(workspace)} />}
    </Notice>
  );
}
