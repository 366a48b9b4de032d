import type { ReactNode } from "react";
import { heading, sentence } from "./format";

export type Tone = "good" | "busy" | "warn" | "bad" | "quiet";

export const toneClass: Record<Tone, string> = {
  good: "bg-good/10 text-good",
  busy: "bg-busy/10 text-busy",
  warn: "bg-warn/10 text-warn",
  bad: "bg-bad/10 text-bad",
  quiet: "bg-quiet/10 text-quiet",
};

const states: [Tone, string][] = [
  ["good", "active attached available connected healthy migrated ok reachable ready running succeeded"],
  ["warn", "cordoned degraded deprecated maintenance no_data silent unknown waiting warning withheld"],
  ["bad", "critical error exceeded failed failing firing lost missing needs_attention not-ready stuck"],
  ["bad", "unavailable undo_failed unhealthy unreachable unusable"],
];

function toneOf(state: string): Tone {
  const listed = states.find(([, names]) => names.split(" ").includes(state));
  return listed?.[0] ?? (state.endsWith("ing") ? "busy" : "quiet");
}

export function Status({ state, tone = toneOf(state) }: { state: string; tone?: Tone }): ReactNode {
  return (
    <span
      className={`inline-flex h-5 items-center gap-1.5 rounded-full px-2 text-xs font-medium whitespace-nowrap ${toneClass[tone]}`}
    >
      <span className={`size-1.5 rounded-full bg-current ${tone === "busy" ? "motion-safe:animate-pulse" : ""}`} />
      {state === "ok" ? "OK" : heading(state)}
    </span>
  );
}

/** The status of a job or a step, for which "running" is not the goal. */
export function Progress({ state }: { state: string }): ReactNode {
  return <Status state={state} tone={state === "running" ? "busy" : state === "pending" ? "quiet" : undefined} />;
}

interface Observed {
  state: string;
  phase?: string;
  health?: string;
  /** An HTTP target has this instead, because its health is the result of its health check. */
  overall_health?: string;
  health_reason?: string;
  health_message?: string;
}

/** Returns the health if it is not ok, unless the state says all, as it does while a resource is being created. */
function troubleOf(resource: Observed): string | undefined {
  const health = resource.overall_health ?? resource.health;
  const isInTransit = ["creating", "deleting", "deleted"].includes(resource.health_reason ?? "");
  return health === "ok" || isInTransit ? undefined : health;
}

/** The reasons that say more than their health does. */
const plainReasons = ["exceeded", "firing", "missing", "unusable"];

/** The status of a resource. It is never green unless the resource's health is ok. */
export function ResourceStatus({ resource }: { resource: Observed }): ReactNode {
  const { phase, health_reason: reason = "", health_message: message = "" } = resource;
  const state = resource.state === "active" && phase ? phase : resource.state;
  const trouble = troubleOf(resource);
  const shown = trouble && plainReasons.includes(reason) ? reason : trouble;
  return (
    <span className="inline-flex flex-wrap gap-1" title={trouble ? sentence(message) : undefined}>
      {(!shown || (shown !== state && toneOf(state) !== "good")) && <Status state={state} />}
      {shown && <Status state={shown} />}
    </span>
  );
}
