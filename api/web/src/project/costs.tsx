import { useQuery, type UseQueryResult } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { send, type Query } from "@/api/client";
import type { Schemas } from "@/api/types";
import { useWorkspace } from "@/session/workspace";
import { dateTime, inCurrency } from "@/ui/format";
import { SelectFilter, useParam } from "@/ui/list";
import { Loaded, Notice } from "@/ui/notice";
import { Page, Properties } from "@/ui/page";
import { Table, type Column } from "@/ui/table";

type Report = Schemas["CostReport"];
type Group = Schemas["CostGroup"];

const maxRows = 100;

/** Reads every page of a report. Events do not refresh it, because it can take seconds. */
function useReport(query: Query): UseQueryResult<Report> {
  const { api, scope, me } = useWorkspace();
  return useQuery({
    queryKey: ["costs", scope, me.subject, api, query],
    refetchInterval: 300_000,
    async queryFn({ signal }) {
      const read = async (token: string): Promise<Report> =>
        (await send<Report>(scope, { path: `${api}/costs`, query: { ...query, page_token: token } }, signal)).body;
      let whole = await read("");
      while (whole.next_page_token) {
        const next = await read(whole.next_page_token);
        whole = { ...next, items: whole.items.concat(next.items) };
      }
      return whole;
    },
  });
}

/** Returns the ends and names of the last months. */
function months(): [string, string][] {
  const now = new Date();
  const first = (ago: number): Date => new Date(Date.UTC(now.getFullYear(), now.getMonth() - ago));
  return Array.from({ length: 12 }, (_, ago) => [
    first(ago).toISOString().slice(0, 10),
    first(ago + 1).toLocaleDateString("en", { month: "long", year: "numeric", timeZone: "UTC" }),
  ]);
}

/** Adds amounts for display. Without any, the sum is undefined and not zero. */
function sum(amounts: (string | undefined)[]): number | undefined {
  return amounts.some(Boolean) ? amounts.reduce((total, amount) => total + Number(amount ?? 0), 0) : undefined;
}

function money({ currency }: Report, amount: number | undefined): string | undefined {
  return amount === undefined || !currency ? undefined : inCurrency(amount, currency);
}

/** Shows zero only if all usage of the group is free. */
function costOf(report: Report, group: Group): string | undefined {
  const cost = sum([group.cost]);
  if (!cost && group.unpriced) return "Unpriced";
  if (!cost && group.unmeasured_days) return "Unmeasured";
  return money(report, cost);
}

export function CostsPage(): ReactNode {
  const [to] = useParam("to");
  const [by] = useParam("by");
  const groupings: [string, string][] = [
    ["", "By service"],
    ["resource", "By resource"],
    ["project", "By project"],
  ];
  return (
    <Page title="Costs" summary="Costs are the metered usage at the operator's prices.">
      <div className="flex flex-wrap gap-2">
        <SelectFilter param="to" label="Month" options={[["", "This month"], ...months()]} />
        <SelectFilter param="by" label="Grouping" options={groupings} />
      </div>
      <Loaded result={useReport({ to, group_by: by || "service" })}>{(report) => <Costs report={report} />}</Loaded>
    </Page>
  );
}

function Costs({ report }: { report: Report }): ReactNode {
  const { items, metered_through: through } = report;
  const columns: Column<Group & { id: string }>[] = [
    ["Name", (group): ReactNode => <span className="font-medium">{group.name ?? group.key}</span>],
    ["Cost", (group): ReactNode => costOf(report, group)],
    ["Forecast", (group): ReactNode => money(report, sum([group.forecast])), "rare"],
    ["Without a price", (group): ReactNode => group.unpriced?.map(({ meter }) => meter).join(", "), "rare"],
  ];
  const rows = items.toSorted((a, b) => Number(b.cost ?? 0) - Number(a.cost ?? 0)).slice(0, maxRows);
  return (
    <>
      {report.metering_behind && (
        <Notice tone="warn">Metering was interrupted or is behind, so some usage is missing.</Notice>
      )}
      {items.some((group) => group.unpriced) && (
        <Notice tone="warn">Some usage has no price and is not included.</Notice>
      )}
      {items.some((group) => group.unmeasured_days) && (
        <Notice tone="warn">A bucket could not be measured, so some stored bytes are not included.</Notice>
      )}
      <Properties
        items={[
          ["Total", money(report, sum(items.map((group) => group.cost))) ?? "No priced usage"],
          ["Forecast", money(report, sum(items.map((group) => group.forecast)))],
          ["Status", report.final ? "Final" : through && `Metered through ${dateTime(through)}`],
        ]}
      />
      {items.length > 0 && <DailyChart report={report} />}
      <Table noun="costs" columns={columns} rows={rows.map((group) => ({ ...group, id: group.key }))} />
      {items.length > maxRows && <p className="text-quiet">These are the {maxRows} highest. hcpctl cost lists all.</p>}
    </>
  );
}

/** Has a bar for each day. A day whose costs lack some usage has a dashed mark above its bar. */
function DailyChart({ report }: { report: Report }): ReactNode {
  const { days, items } = report;
  const costs = days.map((_, at) => sum(items.map((group) => group.daily[at])));
  const incomplete = new Set(
    items.flatMap((group) => [...(group.unpriced_days ?? []), ...(group.unmeasured_days ?? [])]),
  );
  const top = Math.max(...costs.map((cost) => cost ?? 0));
  return (
    <figure className="card flex flex-col gap-2 p-4">
      <figcaption className="flex flex-wrap justify-between gap-x-4">
        <h2 className="font-semibold">Daily costs ({report.time_zone})</h2>
        <span className="text-quiet">
          {top > 0 && <>The highest is {money(report, top)}. </>}
          {incomplete.size > 0 && "Dashes mark incomplete days."}
        </span>
      </figcaption>
      <div className="flex h-44 gap-0.5 border-b border-edge">
        {days.map((day, at) => {
          const cost = money(report, costs[at]) ?? "no priced usage";
          const label = `${day}: ${cost}${incomplete.has(day) ? ", incomplete" : ""}`;
          const y = 100 - (94 * (costs[at] ?? 0)) / (top || 1);
          return (
            <svg key={day} role="img" className="h-full min-w-0 flex-1 hover:bg-raised">
              <title>{label}</title>
              <rect y={`${y}%`} width="100%" height={`${100 - y}%`} className="fill-accent" />
              {incomplete.has(day) && (
                <line
                  x2="100%"
                  y1={`${y - 3}%`}
                  y2={`${y - 3}%`}
                  strokeWidth={3}
                  strokeDasharray="4 2"
                  className="stroke-warn"
                />
              )}
            </svg>
          );
        })}
      </div>
      <div aria-hidden className="flex justify-between text-xs text-quiet tabular-nums">
        <span>{days[0]}</span>
        <span>{days.at(-1)}</span>
      </div>
    </figure>
  );
}
