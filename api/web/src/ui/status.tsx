import type { ReactNode } from "react";
import { heading } from "./format";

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
  ["bad", "unavailable undo_failed unhealthy unreachable"],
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
  conditions?: unknown[];
  withheld?: string[];
}

/** The status of a resource. One that has a condition does not look healthy, even if it is active. */
export function ResourceStatus({ resource }: { resource: Observed }): ReactNode {
  const { state, phase, conditions, withheld } = resource;
  return (
    <span className="inline-flex flex-wrap gap-1">
      <Status state={state === "active" && phase ? phase : state} />
      {Boolean(conditions?.length) && <Status state="warning" />}
      {Boolean(withheld?.length) && <Status state="withheld" />}
    </span>
  );
}
