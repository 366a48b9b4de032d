import { createContext, use } from "react";
import type { Scope } from "@/api/client";
import type { Kind, Named, Schemas } from "@/api/types";

/** What the pages work in: one project, or the operator's view of the installation. */
export interface Workspace {
  scope: Scope;
  me: Schemas["WhoAmI"];
  project?: Schemas["ProjectAccess"];
  kinds: Kind[];
  /** The path that the workspace's API routes begin with. */
  api: string;
  /** The path that the workspace's pages begin with. */
  home: string;
  /** Reports whether a role allows the action, in the whole workspace or on the resource with that ID. */
  can: (action: string, id?: string) => boolean;
}

export const WorkspaceContext = createContext<Workspace | undefined>(undefined);

export function useWorkspace(): Workspace {
  const workspace = use(WorkspaceContext);
  if (!workspace) throw new Error("the page is outside a workspace");
  return workspace;
}

/** Returns a project's first page. It has the ID if the name needs escaping, which the router undoes only in part. */
export function projectHome({ id, name }: Named): string {
  return `/projects/${encodeURIComponent(name) === name ? name : id}`;
}

export function projectWorkspace(me: Schemas["WhoAmI"], project: Schemas["ProjectAccess"], kinds: Kind[]): Workspace {
  return {
    scope: "tenant",
    me,
    project,
    kinds: kinds.filter((kind) => !kind.ops_scope || kind.tenants_read),
    api: `/v1/projects/${project.id}`,
    home: projectHome(project),
    can: (action, id) =>
      project.actions.includes(action) ||
      project.resources.some((resource) => resource.id === id && resource.actions.includes(action)),
  };
}

export function opsWorkspace(me: Schemas["WhoAmI"], kinds: Kind[]): Workspace {
  return {
    scope: "ops",
    me,
    kinds: kinds.filter((kind) => kind.ops_scope),
    api: "/v1/ops",
    home: "/ops",
    can: (action) => me.actions?.includes(action) ?? false,
  };
}

/** Returns the page of a resource, if its kind has pages. */
export function pageOf(workspace: Workspace, kindName: string, id: string): string | undefined {
  const kind = workspace.kinds.find((other) => other.name === kindName);
  return kind && `${workspace.home}/${kind.plural}/${encodeURIComponent(id)}`;
}

/** Splits an LRN, which ends with TYPE/ID. If the type is no kind, as postgres is not, the ID begins with the kind. */
export function parseLRN(lrn: string): { kind: string; id: string } {
  const [type = "", id = ""] = lrn.slice(lrn.lastIndexOf(":") + 1).split("/");
  const [prefix = ""] = id.split("_");
  const isKind = /^lrn:lotuscloud:(compute|keyvault|network|storage):/.test(lrn) || prefix === type.replaceAll("-", "");
  return { kind: isKind ? type : prefix, id };
}
