import { send, type Call, type Scope } from "@/api/client";
import type { Values } from "@/api/types";
import { words } from "@/ui/format";
import { isObject, isSame } from "./draft";

/** Returns the fields of a patch that have changed since the form was opened, and not to the patch's value. */
function conflicts(patch: Values, opened: Values, latest: Values): string[] {
  const inner = (value: unknown): Values => (isObject(value) ? value : {});
  return Object.keys(patch).filter((name) => {
    const wanted = patch[name];
    if (isObject(wanted)) return conflicts(wanted, inner(opened[name]), inner(latest[name])).length > 0;
    return !isSame(opened[name], latest[name]) && !isSame(wanted ?? undefined, latest[name]);
  });
}

/**
 * Reads a resource again, and returns its ETag. It fails if the patch would overwrite someone else's change. valuesOf
 * is for a form whose fields are not those of the resource.
 */
export async function checkUnchanged<T extends object>(
  scope: Scope,
  path: string,
  opened: T,
  patch: Values,
  valuesOf = (resource: T): Values => resource as Values,
): Promise<string> {
  const latest = await send<T>(scope, { path });
  const changed = conflicts(patch, valuesOf(opened), valuesOf(latest.body)).map(words);
  if (changed.length > 0) {
    throw new Error(
      `Someone changed the ${changed.join(" and ")} after you opened this form. Open it again to see the change.`,
    );
  }
  return latest.etag;
}

/** Returns the request for a merge patch. Someone else's change of another field does not make it fail. */
export async function patchCall(scope: Scope, path: string, opened: object, patch: Values): Promise<Call> {
  const etag = await checkUnchanged(scope, path, opened, patch);
  const headers = { "Content-Type": "application/merge-patch+json", ...(etag && { "If-Match": etag }) };
  return { method: "PATCH", path, body: patch, headers };
}
