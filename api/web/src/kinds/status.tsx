import type { ReactNode } from "react";
import type { Kind, Resource } from "@/api/types";
import { ResourceStatus, Status } from "@/ui/status";

/** The status of a resource of a registered kind. A damaged backup and a failing schedule keep the state "active". */
export function KindStatus({ kind, resource }: { kind: Kind; resource: Resource }): ReactNode {
  const reportsUsable = kind.fields.some((field) => field.name === "usable" && field.read_only);
  if (resource.state === "active" && reportsUsable && !resource.usable) return <Status state="unusable" tone="bad" />;
  const isExceeded = kind.name === "budget" && Number(resource.spent) > Number(resource.amount);
  const phase = isExceeded ? "exceeded" : resource.phase;
  const conditions = resource.last_error ? [resource.last_error] : resource.conditions;
  return <ResourceStatus resource={{ ...resource, phase, conditions }} />;
}
