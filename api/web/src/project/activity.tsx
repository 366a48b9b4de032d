import type { ReactNode } from "react";
import { Link } from "wouter";
import type { Schemas } from "@/api/types";
import { jobTitle } from "@/jobs/list";
import { Reference } from "@/kinds/reference";
import { parseLRN, useWorkspace } from "@/session/workspace";
import { heading, shortSubject, words } from "@/ui/format";
import { PagedList } from "@/ui/list";
import type { Column } from "@/ui/table";
import { Time } from "@/ui/text";

type Event = Schemas["Event"];

// The progress of jobs and the usage records would bury these.
const types = [
  "resource.created,resource.updated,resource.deleted,job.failed,job.cancelled,job.needs_attention,quota.exceeded",
  "vm.started,vm.stopped,vm.failed,vm.unknown,vm.expiring,vm.expired,vm.binned,vm.restored,vm.drift_detected",
  "vm.volume_missing,backup.completed,backup.failed,placement.violation,resource.health_changed",
].join();

const accessNouns = new Map([
  ["subject", "Service account"],
  ["role-binding", "Role binding"],
]);

function describe({ type, subject, data }: Event): string {
  const [noun = "", verb = ""] = type.split(".");
  if (noun === "job") return `${jobTitle(data.job_kind ?? "")}: ${words(verb)}`;
  if (data.new_health) return `Health: ${[data.new_health, words(data.reason ?? "")].filter(Boolean).join(", ")}`;
  const kind = noun === "resource" ? parseLRN(subject).kind : noun;
  return `${accessNouns.get(kind) ?? heading(kind)} ${type === "vm.unknown" ? "unreachable" : words(verb)}`;
}

/** Lists the events of one resource, or else the latest of the project. */
export function Activity({ target }: { target?: string }): ReactNode {
  const { api, home } = useWorkspace();
  const columns: Column<Event>[] = [
    [
      "Event",
      (event): ReactNode =>
        event.type.startsWith("job.") ? (
          <Link href={`${home}/jobs/${event.job}`} className="link text-bad">
            {describe(event)}
          </Link>
        ) : (
          describe(event)
        ),
    ],
    [
      "Resource",
      (event): ReactNode => (
        <Reference {...parseLRN(event.subject)} name={event.data.name && shortSubject(event.data.name)} />
      ),
    ],
    ["By", (event): ReactNode => shortSubject(event.actor)],
    ["Time", (event): ReactNode => <Time at={event.time} />],
  ];
  return (
    <PagedList
      path={`${api}/history`}
      query={{ types, target, page_size: target ? 50 : 8 }}
      noun="events"
      columns={columns.filter(([label]) => !target || label !== "Resource")}
    />
  );
}
