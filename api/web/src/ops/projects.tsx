import type { ReactNode } from "react";
import { Link, useParams } from "wouter";
import { useApi } from "@/api/queries";
import type { Named, Schemas } from "@/api/types";
import { OperationButton, OperationMenu } from "@/forms/buttons";
import { flags } from "@/forms/command";
import type { Field, Operation } from "@/forms/operation";
import { checkUnchanged } from "@/forms/update";
import { commonProperties, Detail } from "@/kinds/detail";
import { Reference } from "@/kinds/reference";
import { useWorkspace, type Workspace } from "@/session/workspace";
import { count } from "@/ui/format";
import { WholeList } from "@/ui/list";
import { Page, Properties, Tabs } from "@/ui/page";
import type { Column } from "@/ui/table";
import { Time } from "@/ui/text";
import { RoleBindings, SelfService } from "./access";
import { create, remove } from "./operations";
import { Quota } from "./quota";

type Project = Schemas["Project"];

function nameColumn(plural: string): Column<Named> {
  return [
    "Name",
    (item): ReactNode => (
      <Link href={`/ops/${plural}/${item.id}`} className="link">
        {item.name}
      </Link>
    ),
  ];
}

const createdColumn: Column<{ created_at: string }> = ["Created", (item): ReactNode => <Time at={item.created_at} />];

const binOf = (project: Project): string => (project.bin_hours > 0 ? count(project.bin_hours, "hour") : "Off");

function projectOperations(workspace: Workspace, project: Project): Operation[] {
  const doc = "How long a deleted VM can be restored. 0 turns the recycle bin off";
  const fields: Field[] = [{ name: "bin_hours", type: "integer", required: true, label: "Recycle bin (hours)", doc }];
  return [
    {
      label: "Edit",
      title: `Edit project ${project.name}`,
      isAllowed: workspace.can("ops.project.write"),
      fields,
      initial: project,
      isUpdate: true,
      async call(body) {
        const path = `${workspace.api}/projects/${project.id}`;
        await checkUnchanged(workspace.scope, path, project, body);
        return { method: "PATCH", path, body };
      },
      command: (values) => ["project", "update", project.id, ...flags(fields, values)],
    },
    remove(
      workspace,
      "project",
      project,
      "Its role bindings, service accounts, SSH keys, subscriptions, event consumers, backup schedules, placement groups, " +
        "reservations and policies are deleted with it, which cannot be undone. " +
        "It must have no VMs, volumes, backups, buckets, VPCs or DNS zones.",
    ),
  ];
}

export function ProjectsPage(): ReactNode {
  const workspace = useWorkspace();
  const org: Field = {
    name: "org",
    type: "string",
    required: true,
    label: "Organization",
    choices: { path: `${workspace.api}/orgs` },
  };
  const createProject = create(workspace, "project", [org], {
    next: (project: Project) => `/ops/projects/${project.id}`,
  });
  return (
    <Page title="Projects" actions={<OperationButton operation={createProject} isPrimary />}>
      <WholeList<Project>
        path={`${workspace.api}/projects`}
        noun="projects"
        columns={[
          nameColumn("projects"),
          ["Organization", (project): ReactNode => <Reference kind="org" id={project.org} />],
          ["Recycle bin", binOf],
          createdColumn,
        ]}
        operations={(project) => projectOperations(workspace, project)}
        searchable
      />
      <SelfService />
    </Page>
  );
}

export function ProjectPage(): ReactNode {
  const workspace = useWorkspace();
  const { id, tab } = useParams<{ id: string; tab?: string }>();
  const parent: [string, string] = ["Projects", "/ops/projects"];
  return (
    <Detail result={useApi<Project>(`${workspace.api}/projects/${encodeURIComponent(id)}`)} parent={parent}>
      {(project) => {
        const overview = (
          <>
            <Properties
              items={[
                ["Organization", <Reference key="org" kind="org" id={project.org} />],
                ["Recycle bin", binOf(project)],
                ...commonProperties(project),
              ]}
            />
            {workspace.can("ops.role_binding.read") && <RoleBindings project={project} />}
          </>
        );
        return (
          <Page
            title={project.name}
            parent={parent}
            actions={<OperationMenu name={project.name} operations={projectOperations(workspace, project)} hasText />}
          >
            <Tabs
              path={`/ops/projects/${project.id}`}
              current={tab}
              tabs={[
                { name: "", label: "Overview", content: overview },
                workspace.can("ops.quota.read") && {
                  name: "quota",
                  label: "Quota",
                  content: <Quota scope="project" subject={project} />,
                },
              ]}
            />
          </Page>
        );
      }}
    </Detail>
  );
}

function removeOrg(workspace: Workspace, org: Named): Operation {
  const about = (
    <p>
      The organization <strong>{org.name}</strong> is deleted with its role bindings and policies. It must have no
      projects.
    </p>
  );
  return remove(workspace, "org", org, "", { title: `Delete organization ${org.name}`, about });
}

export function OrgsPage(): ReactNode {
  const workspace = useWorkspace();
  return (
    <Page
      title="Organizations"
      actions={<OperationButton operation={create(workspace, "org", [], { label: "Create organization" })} isPrimary />}
    >
      <WholeList<Schemas["Org"]>
        path={`${workspace.api}/orgs`}
        noun="organizations"
        columns={[nameColumn("orgs"), createdColumn]}
        operations={(org) => [removeOrg(workspace, org)]}
        searchable
      />
    </Page>
  );
}

export function OrgPage(): ReactNode {
  const workspace = useWorkspace();
  const { id } = useParams<{ id: string }>();
  const parent: [string, string] = ["Organizations", "/ops/orgs"];
  return (
    <Detail result={useApi<Schemas["Org"]>(`${workspace.api}/orgs/${encodeURIComponent(id)}`)} parent={parent}>
      {(org) => (
        <Page
          title={org.name}
          parent={parent}
          actions={<OperationMenu name={org.name} operations={[removeOrg(workspace, org)]} hasText />}
        >
          <Quota scope="org" subject={org} />
        </Page>
      )}
    </Detail>
  );
}
