import { isRefusal, send, type Call, type Reply, type Scope } from "@/api/client";
import type { Values } from "@/api/types";
import { isSame } from "./draft";
import type { Operation } from "./operation";

/** The result of a dry run or a request for some values. */
export interface Outcome {
  values: Values;
  reply?: Reply<unknown>;
  error?: unknown;
  /** The request was sent, and may have been applied. */
  isUncertain?: boolean;
}

function withKey(call: Call): Call {
  const key = Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) => byte.toString(16).padStart(2, "0"));
  return { ...call, headers: { ...call.headers, "Idempotency-Key": key.join("") } };
}

/** Validates a form's values by dry run, and applies them at most once. */
export class Submission {
  private lastCheck?: { values: Values; outcome: Promise<Outcome> };
  /** A request without a definite result. Submitting the same values repeats it with the same key. */
  private unsettled?: { values: Values; call: Call };

  constructor(
    private readonly scope: Scope,
    private readonly operation: Operation,
    private readonly report: (outcome: Outcome) => void,
  ) {}

  /** Reports the result of a dry run, unless the values have had one or newer values overtake them. */
  check(values: Values): void {
    // After a request that may have been applied, a dry run would conflict with that request.
    if (!isSame(values, this.lastCheck?.values) && !isSame(values, this.unsettled?.values)) void this.dryRun(values);
  }

  /** Returns the response, or reports why there is none. It stops at a warning that the person has not seen. */
  async submit(values: Values, seenWarning: string | undefined): Promise<Reply<unknown> | undefined> {
    const repeated = isSame(values, this.unsettled?.values) ? this.unsettled?.call : undefined;
    let confirmed: Values | undefined;
    if (!repeated) {
      const last = isSame(values, this.lastCheck?.values) ? await this.lastCheck?.outcome : undefined;
      const { reply, error } = last?.reply && !this.operation.effects ? last : await this.dryRun(values);
      if (error !== undefined || (reply?.warning && reply.warning !== seenWarning)) return undefined;
      if (this.effectsOf(reply) !== this.effectsOf(last?.reply)) {
        this.report({ values, reply, error: new Error("What this affects has changed. Check it, and confirm again.") });
        return undefined;
      }
      confirmed = reply && this.operation.confirmed?.(reply.body);
    }
    let call = repeated;
    try {
      call ??= withKey(await this.operation.call({ ...values, ...confirmed }));
      return await send(this.scope, call);
    } catch (error) {
      const isUncertain = repeated !== undefined || (call !== undefined && !isRefusal(error));
      if (call && isUncertain) this.unsettled = { values, call };
      this.report({ values, error, isUncertain });
      return undefined;
    }
  }

  private effectsOf(reply: Reply<unknown> | undefined): string | undefined {
    return reply && JSON.stringify(this.operation.effects?.(reply.body));
  }

  private async dryRun(values: Values): Promise<Outcome> {
    const check = { values, outcome: this.outcomeOfDryRun(values) };
    this.lastCheck = check;
    const outcome = await check.outcome;
    if (this.lastCheck === check) this.report(outcome);
    return outcome;
  }

  private async outcomeOfDryRun(values: Values): Promise<Outcome> {
    if (this.operation.skipsDryRun) return { values };
    try {
      const call = withKey(await this.operation.call(values));
      return { values, reply: await send(this.scope, { ...call, query: { ...call.query, dry_run: true } }) };
    } catch (error) {
      return { values, error };
    }
  }
}
