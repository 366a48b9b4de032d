import type { ReactNode } from "react";
import { Route, Switch } from "wouter";
import { JobPage } from "@/jobs/detail";
import { JobsPage } from "@/jobs/list";
import { actionOf, pluralNoun } from "@/kinds/operations";
import { KindPages } from "@/kinds/routes";
import { AuditPage } from "@/project/audit";
import { CostsPage } from "@/project/costs";
import { Shell, type NavGroup, type NavLink } from "@/session/shell";
import type { Login } from "@/session/signed-in";
import { opsWorkspace, WorkspaceContext, type Workspace } from "@/session/workspace";
import { capitalize } from "@/ui/format";
import { NotFound } from "@/ui/page";
import { BackupsPage } from "./backups";
import { FlavorsPage, ImagesPage, ZonesPage } from "./catalog";
import { ClusterPage, ClustersPage } from "./clusters";
import { HostsPage } from "./hosts";
import { OrgPage, OrgsPage, ProjectPage, ProjectsPage } from "./projects";
import { ProvidersPage } from "./providers";
import { OrphansPage } from "./recovery";
import { StatusPage } from "./status";
import { UnhealthyPage } from "./unhealthy";

function navOf(workspace: Workspace): NavGroup[] {
  const kinds = workspace.kinds.map((kind): NavLink => [
    capitalize(pluralNoun(kind)),
    `/${kind.plural}`,
    actionOf(workspace, kind, "read"),
  ]);
  return [
    {
      links: [
        ["System status", ""],
        ["Unhealthy resources", "/unhealthy", "ops.system.read"],
        ["System backups", "/system-backups", "ops.system.read"],
        ["Jobs", "/jobs", "ops.job.read"],
        ["Audit log", "/audit", "ops.audit.read"],
      ],
    },
    {
      title: "Infrastructure",
      links: [
        ["Clusters", "/clusters", "ops.cluster.read"],
        ["Hosts", "/hosts", "ops.cluster.read"],
        ["Providers", "/providers", "ops.provider.read"],
        ["Orphans", "/orphans", "ops.provider.read"],
      ],
    },
    {
      title: "Catalog",
      links: [
        ["Images", "/images", "ops.image.read"],
        ["Flavors", "/flavors", "ops.flavor.read"],
        ["Zones", "/zones", "ops.zone.read"],
        ...kinds,
      ],
    },
    {
      title: "Tenants",
      links: [
        ["Projects", "/projects", "ops.project.read"],
        ["Organizations", "/orgs", "ops.org.read"],
        ["Costs", "/costs", "ops.usage.read"],
      ],
    },
  ];
}

export function OpsRoutes({ me, kinds, hasEnded }: Login): ReactNode {
  const workspace = opsWorkspace(me, kinds);
  return (
    <WorkspaceContext value={workspace}>
      <Shell nav={navOf(workspace)} hasEnded={hasEnded}>
        <Switch>
          <Route path="/ops" component={StatusPage} />
          <Route path="/ops/unhealthy" component={UnhealthyPage} />
          <Route path="/ops/system-backups" component={BackupsPage} />
          <Route path="/ops/jobs" component={JobsPage} />
          <Route path="/ops/jobs/:id" component={JobPage} />
          <Route path="/ops/audit" component={AuditPage} />
          <Route path="/ops/clusters" component={ClustersPage} />
          <Route path="/ops/clusters/:id" component={ClusterPage} />
          <Route path="/ops/hosts" component={HostsPage} />
          <Route path="/ops/providers" component={ProvidersPage} />
          <Route path="/ops/orphans" component={OrphansPage} />
          <Route path="/ops/images" component={ImagesPage} />
          <Route path="/ops/flavors" component={FlavorsPage} />
          <Route path="/ops/zones" component={ZonesPage} />
          <Route path="/ops/projects" component={ProjectsPage} />
          <Route path="/ops/projects/:id/:tab?" component={ProjectPage} />
          <Route path="/ops/orgs" component={OrgsPage} />
          <Route path="/ops/orgs/:id" component={OrgPage} />
          <Route path="/ops/costs" component={CostsPage} />
          <Route path="/ops/:plural/:id?/:tab?" component={KindPages} />
          <Route component={NotFound} />
        </Switch>
      </Shell>
    </WorkspaceContext>
  );
}
