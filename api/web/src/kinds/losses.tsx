// What the deletes and verbs of registered kinds destroy. GET /v1/kinds does not describe that.
import type { ReactNode } from "react";
import type { Kind, Resource, Values } from "@/api/types";
import { textOf } from "@/forms/draft";
import { count, dateTime } from "@/ui/format";

/** An archive keeps the backups of a database or a cluster. Only a forced delete removes them. */
export function isArchive(kind: Kind): boolean {
  return kind.forces_parts === true && Boolean(kind.copy_of?.length);
}

function archiveLoss(kind: Kind, archive: Resource): ReactNode {
  const source = kind.copy_of?.[0] ?? "source";
  const times = ((archive.backups ?? []) as Values[]).map((backup) => textOf(backup.finished_at ?? backup.taken_at));
  const newest = times.filter(Boolean).toSorted().at(-1);
  return (
    <>
      All backups in it are lost for good{newest && ` (${count(times.length, "backup")}, up to ${dateTime(newest)})`}.
      They may be the only copy of the {source}’s data. A {source} that still uses this archive is no longer backed up.
    </>
  );
}

/** Says which data the delete of a resource destroys. It returns undefined if the delete destroys none. */
export function lossOfDelete(kind: Kind, resource: Resource): ReactNode {
  if (isArchive(kind)) return archiveLoss(kind, resource);
  if (kind.copy_of?.length) return "The data that it keeps is lost for good, and nothing can be restored from it.";
  if (kind.name === "logical-database") return "Its tables or collections are dropped with all their data.";
  if (kind.name !== "database" && kind.name !== "k8s-cluster") return undefined;
  return resource.archive
    ? "Its data is deleted. Only the backups in its archive stay."
    : "Its data is lost for good, because it has no archive.";
}

/** The verbs that remove or replace something, with what each of them loses for good. */
export const dangerousVerbs = new Map<string, string | undefined>([
  ["destroy-version", "The value of that version is lost for good. Unlike a deleted version, it cannot be undeleted."],
  ["restore", "Everything that has changed since that backup is overwritten."],
  ["prune", "The data on those volumes is lost for good."],
  ["delete-version", undefined],
  ["disable", undefined],
  ["reapply", undefined],
  ["rebuild", undefined],
  ["replace", undefined],
]);
