import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { listAll } from "@/api/client";
import type { Schemas } from "@/api/types";
import { Icon } from "@/ui/icon";
import { Menu } from "@/ui/menu";
import { useWorkspace } from "./workspace";

/** Opens the same workspace in another region, each of which serves its own console. It is absent outside a cloud of regions. */
export function RegionMenu(): ReactNode {
  const { scope, home } = useWorkspace();
  const { data: regions = [], refetch } = useQuery({
    queryKey: ["regions", scope],
    queryFn: ({ signal }) => listAll<Schemas["Region"]>(scope, { path: "/v1/regions" }, signal),
    staleTime: Infinity,
  });
  if (regions.length === 0) return null;
  const choices = regions.map(({ name, endpoint, health, local }) => ({
    label: health === "unreachable" ? `${name} (unreachable)` : name,
    isChecked: local,
    run(): void {
      if (!local) window.location.assign(`${endpoint}/ui${home}`);
    },
  }));
  return (
    <Menu
      className="button plain text-ink"
      placement="bottom start"
      groups={[choices]}
      onOpenChange={(isOpen) => isOpen && void refetch()}
    >
      <span className="font-normal text-quiet max-sm:sr-only">Region </span>
      {regions.find((region) => region.local)?.name}
      <Icon name="down" />
    </Menu>
  );
}
