import { useState, type ReactNode } from "react";
import { Dialog, Modal, ModalOverlay } from "react-aria-components";
import { Link, useLocation } from "wouter";
import { useLiveUpdates } from "@/api/live";
import { OperationHost } from "@/forms/host";
import { ErrorBoundary } from "@/ui/error-boundary";
import { Icon, Logo } from "@/ui/icon";
import { Menu } from "@/ui/menu";
import { ErrorNotice, SignInAgain } from "@/ui/notice";
import { Page } from "@/ui/page";
import { RegionMenu } from "./region-menu";
import { useSignOut } from "./signed-in";
import { savedTheme, setTheme, themes } from "./theme";
import { projectHome, useWorkspace } from "./workspace";

/** The path is below the workspace's home. A link is shown only to those who have its action. */
export type NavLink = [label: string, path: string, action?: string];

export interface NavGroup {
  title?: string;
  links: NavLink[];
}

interface Props {
  nav: NavGroup[];
  hasEnded: boolean;
  children: ReactNode;
}

/** The frame around a workspace's pages. */
export function Shell({ nav, hasEnded, children }: Props): ReactNode {
  const { scope, project, can } = useWorkspace();
  const [path] = useLocation();
  const signOut = useSignOut(scope);
  const hasEvents = can(scope === "ops" ? "ops.event.read" : "event.read") && !hasEnded;
  const isLive = useLiveUpdates(scope, project?.id, hasEvents);
  return (
    <OperationHost>
      <a href="#main" className="button fixed top-2 left-2 z-30 not-focus:sr-only">
        Skip to content
      </a>
      <header className="sticky top-0 z-10 flex h-12 items-center gap-2 border-b border-line bg-surface px-2 lg:px-5">
        <Drawer nav={nav} />
        <div className="max-lg:hidden lg:w-52">
          <Logo />
        </div>
        <WorkspaceMenu />
        <RegionMenu />
        <span className="ml-auto flex items-center gap-1.5 px-1 text-xs text-quiet">
          {hasEvents && <span className={`size-1.5 rounded-full ${isLive ? "bg-good" : "bg-warn"}`} />}
          {hasEvents && (isLive ? "Live" : "Connecting")}
        </span>
        <AccountMenu signOut={signOut.mutate} />
      </header>
      <div className="flex">
        <div className="sticky top-12 h-[calc(100dvh-3rem)] w-56 shrink-0 overflow-y-auto border-r border-line max-lg:hidden">
          <Nav groups={nav} />
        </div>
        <main
          id="main"
          tabIndex={-1}
          className="mx-auto flex max-w-7xl min-w-0 flex-1 flex-col gap-5 p-4 outline-none lg:p-8"
        >
          {signOut.error && <ErrorNotice title="You are still signed in." error={signOut.error} />}
          {hasEnded ? (
            <Page title="Your session has ended">
              <SignInAgain />
            </Page>
          ) : (
            <ErrorBoundary page={path}>{children}</ErrorBoundary>
          )}
        </main>
      </div>
    </OperationHost>
  );
}

function Nav({ groups, onFollow }: { groups: NavGroup[]; onFollow?: () => void }): ReactNode {
  const { home, can } = useWorkspace();
  const [path] = useLocation();
  const isCurrent = (to: string): boolean => path === home + to || (to !== "" && path.startsWith(`${home}${to}/`));
  return (
    <nav aria-label="Main" className="flex flex-col gap-3 p-3">
      {groups.map(({ title, links: all }, index) => {
        const links = all.filter(([, , action]) => action === undefined || can(action));
        const list = links.map(([label, to]) => (
          <Link
            key={to}
            href={home + to}
            onClick={onFollow}
            aria-current={isCurrent(to) ? "page" : undefined}
            className="nav-link"
          >
            {label}
          </Link>
        ));
        if (links.length === 0) return null;
        if (!title) return <div key={index}>{list}</div>;
        return (
          <details key={index} className="group" open={links.length <= 6 || links.some(([, to]) => isCurrent(to))}>
            <summary className="flex h-7 items-center justify-between rounded-md px-2.5 text-xs font-medium text-quiet hover:bg-raised">
              {title}
              <Icon name="down" className="-rotate-90 group-open:rotate-0" />
            </summary>
            {list}
          </details>
        );
      })}
    </nav>
  );
}

function Drawer({ nav }: { nav: NavGroup[] }): ReactNode {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button className="button plain lg:hidden" aria-label="Open navigation" onClick={() => setOpen(true)}>
        <Icon name="menu" />
      </button>
      <ModalOverlay isOpen={isOpen} onOpenChange={setOpen} isDismissable className="fixed inset-0 z-20 bg-[#0007]">
        <Modal className="h-full w-64 overflow-y-auto bg-surface">
          <Dialog aria-label="Navigation" className="outline-none">
            <div className="flex h-12 items-center justify-between border-b border-line pr-2 pl-5">
              <Logo />
              <button className="button plain" aria-label="Close navigation" onClick={() => setOpen(false)}>
                <Icon name="close" />
              </button>
            </div>
            <Nav groups={nav} onFollow={() => setOpen(false)} />
          </Dialog>
        </Modal>
      </ModalOverlay>
    </>
  );
}

function WorkspaceMenu(): ReactNode {
  const { me, project } = useWorkspace();
  const [, navigate] = useLocation();
  const projects = me.projects.map((each) => ({
    label: each.name,
    isChecked: each.name === project?.name,
    run: () => navigate(projectHome(each)),
  }));
  const other = { label: project ? "Operator console" : "Tenant console", run: () => navigate(project ? "/ops" : "/") };
  return (
    <Menu className="button plain min-w-0 shrink text-ink" placement="bottom start" groups={[projects, [other]]}>
      {project && <span className="font-normal text-quiet max-sm:sr-only">Project </span>}
      <span className="truncate">{project?.name ?? "Operator console"}</span>
      <Icon name="down" />
    </Menu>
  );
}

function AccountMenu({ signOut }: { signOut: () => void }): ReactNode {
  const { me } = useWorkspace();
  const [theme, remember] = useState(savedTheme);
  const choices = themes.map((name) => ({
    label: name === "system" ? "System theme" : name === "light" ? "Light theme" : "Dark theme",
    isChecked: name === theme,
    run(): void {
      setTheme(name);
      remember(name);
    },
  }));
  return (
    <Menu className="button plain" groups={[choices, [{ label: "Sign out", run: signOut }]]}>
      <Icon name="user" />
      <span className="max-w-56 truncate max-sm:sr-only">{me.subject}</span>
    </Menu>
  );
}
