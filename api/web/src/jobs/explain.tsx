import type { ReactNode } from "react";
import { Link } from "wouter";
import { useApi } from "@/api/queries";
import type { Schemas } from "@/api/types";
import { useWorkspace } from "@/session/workspace";
import { sentence, timeOfDay } from "@/ui/format";
import { FaultText, Loaded, Notice } from "@/ui/notice";
import { jobTitle } from "./list";

/** What a resource or a job is doing, and what it waits for. */
export function ExplanationText({ explanation }: { explanation: Schemas["Explanation"] }): ReactNode {
  const { summary, held_by: held, in_flight: call, next_attempt_at: next, cause, child, may_do: choices } = explanation;
  return (
    <>
      <p className="font-medium">{sentence(summary)}</p>
      {held && !summary.includes(held.text) && <p>Blocked: {sentence(held.text)}</p>}
      {cause && <p>Cause: {sentence(cause)}</p>}
      {call && (
        <p>
          The provider call “{call.op}” has run since {timeOfDay(call.since)}.
        </p>
      )}
      {next && <p>The next attempt is at {timeOfDay(next)}.</p>}
      {child && <p>It waits for another job: {sentence(child.summary)}</p>}
      {choices.length > 0 && <p>You can: {choices.join("; ")}.</p>}
    </>
  );
}

interface Observed {
  state: string;
  activity?: string;
  conditions?: Schemas["Condition"][];
  withheld?: string[];
  health_reason?: string;
  health_message?: string;
  last_job?: Schemas["LastJob"];
}

/** Says what is wrong with a resource, and what it is busy with. It shows nothing for a healthy one. */
export function Health({ resource, explainPath }: { resource: Observed; explainPath?: string }): ReactNode {
  const { home } = useWorkspace();
  const { state, activity, conditions = [], withheld = [], last_job: last } = resource;
  const { health_reason: reason = "", health_message: message = "" } = resource;
  const isOnlyInHealth = ["drift", "volume_missing", "missing"].includes(reason) && conditions.length === 0;
  const needsExplaining = activity !== undefined || state === "unknown" || state === "error" || withheld.length > 0;
  return (
    <>
      {needsExplaining && explainPath && <Explained path={explainPath} isBusy={activity !== undefined} />}
      {last?.error && !activity && (
        <Notice tone={state === "error" ? "bad" : "warn"}>
          <Link href={`${home}/jobs/${last.id}`} className="font-medium underline">
            The last job did not succeed: {jobTitle(last.kind)}
          </Link>
          <FaultText fault={last.error} />
        </Notice>
      )}
      {isOnlyInHealth && <Notice tone="warn">{sentence(message)}</Notice>}
      {conditions.map((condition) => (
        <Notice key={condition.type + condition.reason} tone="warn">
          {sentence(condition.message)}
        </Notice>
      ))}
    </>
  );
}

function Explained({ path, isBusy }: { path: string; isBusy: boolean }): ReactNode {
  const { home } = useWorkspace();
  const result = useApi<Schemas["Explanation"]>(path, { every: 2_000 });
  return (
    !result.isPending && (
      <Loaded result={result}>
        {(explanation) => (
          <Notice tone={isBusy ? "busy" : "warn"}>
            <ExplanationText explanation={explanation} />
            {explanation.job && (
              <Link href={`${home}/jobs/${explanation.job.id}`} className="underline">
                Show the job
              </Link>
            )}
          </Notice>
        )}
      </Loaded>
    )
  );
}
