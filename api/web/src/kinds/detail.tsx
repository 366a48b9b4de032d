import type { UseQueryResult } from "@tanstack/react-query";
import { useState, type ReactNode } from "react";
import { isRefusal } from "@/api/client";
import { useApi, useOnce } from "@/api/queries";
import type { Kind, Resource, Schemas, Values } from "@/api/types";
import { OperationButton, OperationMenu } from "@/forms/buttons";
import { Health } from "@/jobs/explain";
import { JobList } from "@/jobs/list";
import { Activity } from "@/project/activity";
import { useWorkspace, type Workspace } from "@/session/workspace";
import { capitalize, heading, sentence } from "@/ui/format";
import { Loaded } from "@/ui/notice";
import { Page, Section, Tabs, type Property, type Tab } from "@/ui/page";
import { ResourceStatus } from "@/ui/status";
import { Copyable, pairsOf, Time } from "@/ui/text";
import { KindList } from "./list";
import { actionOf, createOperation, operationsOf, pluralNoun } from "./operations";
import { UsedBy } from "./related";
import { Document } from "./value";

export interface DetailProps {
  id: string;
  tab?: string;
}

/** Shows a resource's page, or else why it cannot be read. */
export function Detail<T>({
  result,
  parent,
  children,
}: {
  result: UseQueryResult<T>;
  parent: [string, string];
  children: (data: T) => ReactNode;
}): ReactNode {
  if (result.error && (result.data === undefined || isRefusal(result.error))) {
    return (
      <Page title="Not available" parent={parent}>
        <Loaded result={result}>{children}</Loaded>
      </Page>
    );
  }
  return <Loaded result={result}>{children}</Loaded>;
}

interface Identified {
  id: string;
  lrn?: string;
  labels?: Record<string, string>;
  owner?: string;
  created_at: string;
}

/** The properties that all resources have. */
export function commonProperties(resource: Identified): Property[] {
  return [
    ["Labels", pairsOf(resource.labels)],
    ["Owner", resource.owner],
    ["Created", <Time key="created" at={resource.created_at} />],
    ["ID", <Copyable key="id" text={resource.id} label="ID" isLine />],
    ["LRN", resource.lrn && <Copyable key="lrn" text={resource.lrn} label="LRN" isLine />],
  ];
}

/** The tabs that all resources have. */
export function commonTabs({ can, scope }: Workspace, id: string): (Tab | false)[] {
  const isOps = scope === "ops";
  return [
    can(isOps ? "ops.job.read" : "job.list", id) && { name: "jobs", label: "Jobs", content: <JobList target={id} /> },
    can(isOps ? "ops.event.read" : "event.read") && {
      name: "activity",
      label: "Activity",
      content: <Activity target={id} />,
    },
  ];
}

export function KindDetailPage({ kind, id, tab }: DetailProps & { kind: Kind }): ReactNode {
  const workspace = useWorkspace();
  const path = `${workspace.api}/${kind.plural}/${encodeURIComponent(id)}`;
  const parent: [string, string] = [capitalize(pluralNoun(kind)), `${workspace.home}/${kind.plural}`];
  const result = useApi<Resource>(path);
  const isForeign = kind.ops_scope === true && workspace.scope === "tenant";
  function readTab(read: Schemas["KindRead"], resource: Resource): Tab | false {
    const Read = read.sensitive ? SensitiveRead : LiveRead;
    const isAllowed = workspace.can(
      actionOf(workspace, kind, read.sensitive ? `read-${read.name}` : "read"),
      resource.id,
    );
    return (
      isAllowed && {
        name: read.name,
        label: heading(read.name),
        content: <Read path={`${path}/${read.name}`} read={read} />,
      }
    );
  }
  return (
    <Detail result={result} parent={parent}>
      {(resource) => (
        <Page
          title={resource.name}
          parent={parent}
          summary={resource.description}
          status={<ResourceStatus resource={resource} />}
          actions={<OperationMenu name={resource.name} operations={operationsOf(workspace, kind, resource)} hasText />}
        >
          <Health resource={resource} explainPath={isForeign ? undefined : `${path}/explain`} />
          <Tabs
            path={`${parent[1]}/${resource.id}`}
            current={tab}
            tabs={[
              { name: "", label: "Overview", content: <Overview kind={kind} resource={resource} /> },
              ...(isForeign
                ? []
                : [
                    ...(kind.reads ?? []).map((read) => readTab(read, resource)),
                    ...commonTabs(workspace, resource.id),
                  ]),
            ]}
          />
        </Page>
      )}
    </Detail>
  );
}

function Overview({ kind, resource }: { kind: Kind; resource: Resource }): ReactNode {
  const workspace = useWorkspace();
  // The resources whose names are scoped to this one are its content, like the rules of a security group.
  const children = workspace.kinds.flatMap((child) => {
    const field = child.fields.find((each) => each.scopes_name && each.ref === kind.name);
    return field && workspace.can(actionOf(workspace, child, "read")) ? [{ child, field: field.name }] : [];
  });
  const details = <Document fields={kind.fields} values={resource} more={commonProperties(resource)} />;
  return (
    <>
      {children.map(({ child, field }) => (
        <Section
          key={child.name}
          title={capitalize(pluralNoun(child))}
          actions={<OperationButton operation={createOperation(workspace, child, { [field]: resource.id })} />}
        >
          <KindList kind={child} query={{ filter: `${field} = ${resource.id}` }} without={field} />
        </Section>
      ))}
      {children.length > 0 ? <Section title="Details">{details}</Section> : details}
      {!kind.ops_scope && <UsedBy id={resource.id} except={children.map(({ child }) => child.name)} />}
    </>
  );
}

interface ReadProps {
  path: string;
  read: Schemas["KindRead"];
}

function LiveRead({ path, read }: ReadProps): ReactNode {
  return <Loaded result={useApi<Values>(path)}>{(values) => <Document fields={read.fields} values={values} />}</Loaded>;
}

/** The audit log records each read of secrets, so this one is made only on request. */
function SensitiveRead({ path, read }: ReadProps): ReactNode {
  const [isWanted, setWanted] = useState(false);
  const result = useOnce<Values>(path, isWanted);
  if (isWanted) return <Loaded result={result}>{(values) => <Document fields={read.fields} values={values} />}</Loaded>;
  return (
    <div className="card flex flex-col items-center gap-3 px-4 py-10 text-center">
      <p className="text-quiet">{sentence(read.summary)} The audit log records that you have read it.</p>
      <button className="button" onClick={() => setWanted(true)}>
        Show
      </button>
    </div>
  );
}
