import { useQuery } from "@tanstack/react-query";
import { useEffect, type Dispatch, type ReactNode, type SetStateAction } from "react";
import { Link } from "wouter";
import { send } from "@/api/client";
import { useApi } from "@/api/queries";
import type { Job } from "@/api/types";
import { useWorkspace } from "@/session/workspace";
import { sentence } from "@/ui/format";
import { Icon } from "@/ui/icon";
import { FaultText } from "@/ui/notice";
import { Progress } from "@/ui/status";
import type { Operation, Result } from "./operation";

/** An accepted change. */
export interface Report {
  id: number;
  operation: Operation;
  warning: string;
  body: unknown;
}

/** Returns the result of a change without a job, and reads its resource again until the work has ended. */
function useResult({ id, operation, body }: Report): Result {
  const { scope } = useWorkspace();
  const resultOf = (response: unknown): Result => operation.result?.(response) ?? { state: "succeeded" };
  const path = operation.follow?.(body) ?? "";
  const latest = useQuery({
    // It shares no cache with the pages, whose copy may be older than the change.
    queryKey: ["result", id, path],
    queryFn: async ({ signal }) => (await send(scope, { path }, signal)).body,
    enabled: ({ state }) => path !== "" && resultOf(state.data ?? body).state === "running",
    refetchInterval: 2_000,
    gcTime: 0,
  });
  return latest.isError ? { state: "unknown", notes: [latest.error.message] } : resultOf(latest.data ?? body);
}

/** Follows a change until its work ends. Only a success without a warning disappears by itself. */
export function Toast({ report, dismiss }: { report: Report; dismiss: Dispatch<SetStateAction<Report[]>> }): ReactNode {
  const { api, home } = useWorkspace();
  const { title } = report.operation;
  const accepted = (report.body as { job?: Job }).job;
  const latest = useApi<Job>(`${api}/jobs/${accepted?.id ?? ""}`, { enabled: accepted !== undefined, every: 2_000 });
  const job = latest.data ?? accepted;
  const result = useResult(report);
  const state = job?.state ?? result.state;
  const notes = [report.warning, ...(job?.warnings ?? []), ...(result.notes ?? [])];
  const warnings = [...new Set(notes.map((note) => note ?? ""))].filter(Boolean);
  const isOver = (state === "succeeded" || state === "started") && warnings.length === 0;
  useEffect(() => {
    if (!isOver) return;
    const timer = setTimeout(() => dismiss((all) => all.filter((other) => other !== report)), 4_000);
    return (): void => clearTimeout(timer);
  }, [isOver, report, dismiss]);
  return (
    <div className="card flex items-start gap-2 py-2 pr-1 pl-3 shadow-lg">
      <div className="flex min-w-0 flex-1 flex-col gap-1 pt-1.5 wrap-anywhere">
        <div className="flex items-start justify-between gap-3">
          {job ? (
            <Link href={`${home}/jobs/${job.id}`} className="link">
              {title}
            </Link>
          ) : (
            <span className="font-medium">{title}</span>
          )}
          <Progress state={latest.isError && !job?.finished_at ? "unknown" : state} />
        </div>
        {job?.error && <FaultText fault={job.error} />}
        {warnings.map((warning) => (
          <p key={warning} className="text-warn">
            {sentence(warning)}
          </p>
        ))}
      </div>
      <button
        className="button plain"
        aria-label="Dismiss"
        onClick={() => dismiss((all) => all.filter((other) => other !== report))}
      >
        <Icon name="close" />
      </button>
    </div>
  );
}
