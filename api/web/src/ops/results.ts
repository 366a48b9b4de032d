// The results of the operators' changes that have no job. Their responses are HTTP 200 even if the work fails.
import type { Schemas } from "@/api/types";
import type { Result } from "@/forms/operation";

export function importResult({ state, fault, copies }: Schemas["OpsImage"]): Result {
  if (state === "failed") return { state: "failed", notes: [fault?.message, fault?.hint] };
  const notes = copies
    .filter((copy) => copy.state === "failed")
    .map(
      (copy) =>
        `The copy to ${copy.cluster_name} has failed: ${copy.fault?.message ?? copy.cause ?? "no cause is known"}`,
    );
  const isCopying = copies.some((copy) => copy.state === "pending" || copy.state === "copying");
  if (state === "importing" || isCopying) return { state: "running", notes };
  return { state: notes.length > 0 ? "failed" : "succeeded", notes };
}

export function probeResult({ reachability: seen, info }: Schemas["ClusterView"]): Result {
  if (!seen) return { state: "unknown" };
  if (!seen.reachable) return { state: "failed", notes: ["The cluster is unreachable", seen.reason] };
  const notes = [...(seen.unreached ?? []).map((host) => `The host ${host} is unreachable`), ...(info?.warnings ?? [])];
  return { state: notes.length > 0 ? "degraded" : "succeeded", notes };
}

export function checkResult({ health }: Schemas["Provider"]): Result {
  const states = { healthy: "succeeded", degraded: "degraded", failing: "failed", unknown: "unknown" } as const;
  return { state: states[health.state], notes: [health.cause, health.hint, ...(health.warnings ?? [])] };
}

export function repairResult(provider: Schemas["Provider"]): Result {
  return provider.repair && !provider.repair.finished_at ? { state: "running" } : checkResult(provider);
}
