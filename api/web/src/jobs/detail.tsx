import type { ReactNode } from "react";
import { Link, useParams } from "wouter";
import { useApi } from "@/api/queries";
import type { Accepted, Job, Schemas } from "@/api/types";
import { Buttons, OperationButton } from "@/forms/buttons";
import { flags } from "@/forms/command";
import { reasonField, type Operation } from "@/forms/operation";
import { Detail } from "@/kinds/detail";
import { Reference } from "@/kinds/reference";
import { Affected } from "@/kinds/related";
import { DrainProgress } from "@/ops/drain";
import { parseLRN, useWorkspace, type Workspace } from "@/session/workspace";
import { count, heading, sentence, timeOfDay, words } from "@/ui/format";
import { FaultText, Loaded, Notice } from "@/ui/notice";
import { Columns, Page, Properties, Section } from "@/ui/page";
import { Progress } from "@/ui/status";
import { Copyable, Time } from "@/ui/text";
import { ExplanationText } from "./explain";
import { jobTitle, took } from "./list";

function residueOf(job: Job): string[] {
  return job.residue.map((left) => `${words(left.kind)} ${left.name}${left.where ? ` (${left.where})` : ""}`);
}

function jobOperations({ api, home, can, scope }: Workspace, job: Job): Operation[] {
  function verb(name: string, label: string, isOffered: boolean, about: ReactNode): Operation {
    const fields = name === "abandon" ? [reasonField] : [];
    return {
      label,
      title: `${label}: ${jobTitle(job.kind)} ${job.target.name}`,
      isAllowed:
        isOffered && (scope === "ops" ? can("ops.job.repair") : can(`job.${name.replace("-", "_")}`, job.target.id)),
      isDanger: name === "abandon",
      about: <div>{about}</div>,
      fields,
      call: (body) => ({
        method: "POST",
        path: `${api}/jobs/${job.id}/${name}`,
        body: fields.length > 0 ? body : undefined,
      }),
      command: (values) => ["job", name, job.id, ...flags(fields, values)],
      next: (accepted: Accepted) => `${home}/jobs/${accepted.job.id}`,
    };
  }
  const isStuck = job.state === "needs_attention";
  const leftovers = <Affected title="You must remove these yourself:" items={residueOf(job)} />;
  return [
    verb(
      "cancel",
      "Cancel job",
      ["queued", "running", "waiting"].includes(job.state),
      "The job stops, and its completed steps are rolled back.",
    ),
    verb("retry", "Retry", job.state === "failed" && can("job.retry"), "A new job tries the same change again."),
    verb("retry-undo", "Retry rollback", isStuck, "HCP tries again to remove what the job left behind."),
    verb("abandon", "Abandon", isStuck && scope === "ops", <>HCP ends the job without rolling it back. {leftovers}</>),
  ];
}

export function JobPage(): ReactNode {
  const workspace = useWorkspace();
  const path = `${workspace.api}/jobs/${encodeURIComponent(useParams<{ id: string }>().id)}`;
  const parent: [string, string] = ["Jobs", `${workspace.home}/jobs`];
  const result = useApi<Job>(path, { every: 2_000 });
  const explained = useApi<Schemas["Explanation"]>(`${path}/explain`, {
    every: result.data?.finished_at ? undefined : 2_000,
  });
  return (
    <Detail result={result} parent={parent}>
      {(job) => (
        <Page
          title={`${jobTitle(job.kind)} ${job.target.name}`}
          parent={parent}
          status={<Progress state={job.state} />}
          actions={
            <Buttons>
              {jobOperations(workspace, job).map((operation) => (
                <OperationButton key={operation.label} operation={operation} />
              ))}
            </Buttons>
          }
        >
          <Outcome job={job} explanation={explained.data} />
          {job.kind.startsWith("host_drain.") && <DrainProgress path={`${path}/drain`} />}
          <Columns>
            <div className="flex min-w-0 flex-col gap-5">
              <Section title="Steps">
                <Steps job={job} />
              </Section>
              <Section title="Details">
                <Properties
                  items={[
                    ["Resource", <Reference key="target" {...parseLRN(job.target.lrn)} name={job.target.name} />],
                    ["Requested by", job.requested_by],
                    ["Created", <Time key="created" at={job.created_at} />],
                    ["Duration", took(job)],
                    ["ID", <Copyable key="id" text={job.id} label="ID" isLine />],
                    ["Trace ID", job.trace_id && <Copyable key="trace" text={job.trace_id} label="trace ID" isLine />],
                  ]}
                />
              </Section>
            </div>
            <Section title="Timeline">
              <Loaded result={explained}>{({ timeline }) => <Timeline rows={timeline} />}</Loaded>
            </Section>
          </Columns>
        </Page>
      )}
    </Detail>
  );
}

function Outcome({ job, explanation }: { job: Job; explanation?: Schemas["Explanation"] }): ReactNode {
  return (
    <>
      {job.error && (
        <Notice tone="bad">
          <FaultText fault={job.error} />
          <Affected title="The job left these behind:" items={residueOf(job)} />
        </Notice>
      )}
      {explanation && !["succeeded", "failed", "cancelled"].includes(job.state) && (
        <Notice tone={job.state === "running" ? "busy" : "warn"}>
          <ExplanationText explanation={explanation} />
        </Notice>
      )}
      {job.warnings?.map((warning) => (
        <Notice key={warning} tone="warn">
          {sentence(warning)}
        </Notice>
      ))}
    </>
  );
}

function Steps({ job }: { job: Job }): ReactNode {
  const { home } = useWorkspace();
  const steps = job.steps.filter((step) => step.note !== "not_needed");
  return (
    <ol className="card divide-y divide-line">
      {steps.map((step) => (
        <li key={step.name} className="flex flex-col gap-1 px-4 py-2.5 wrap-anywhere">
          <div className="flex items-center gap-3">
            <span className="flex-1 font-medium">{heading(step.name)}</span>
            {step.attempts > 1 && <span className="text-quiet">{count(step.attempts, "attempt")}</span>}
            <span className="text-quiet tabular-nums">{took(step)}</span>
            <Progress state={step.state} />
          </div>
          {step.note && <p className="text-quiet">{sentence(step.note)}</p>}
          {step.wait && <p className="text-quiet">{sentence(step.wait)}</p>}
          {step.error && <FaultText fault={step.error} />}
          {job.children?.map(
            (child) =>
              child.step === step.name &&
              child.job_id && (
                <Link key={child.slot} href={`${home}/jobs/${child.job_id}`} className="link self-start py-0.5">
                  Job for {child.slot}
                </Link>
              ),
          )}
        </li>
      ))}
    </ol>
  );
}

function Timeline({ rows }: { rows: Schemas["TimelineRow"][] }): ReactNode {
  return (
    <ol className="card flex flex-col gap-1.5 px-4 py-3">
      {rows.map((row, index) => (
        <li key={index} className="flex gap-4">
          <time dateTime={row.at} className="shrink-0 text-quiet tabular-nums">
            {timeOfDay(row.at)}
          </time>
          <span className="wrap-anywhere">
            {row.step && <span className="font-medium">{heading(row.step)}: </span>}
            {row.text}
          </span>
        </li>
      ))}
    </ol>
  );
}
