import { useEffect, useEffectEvent, useState, type ReactNode } from "react";
import { useSearchParams } from "wouter";
import { useHistoryState } from "wouter/use-browser-location";
import { searchFilter, type Query } from "@/api/client";
import { useAll, useApi } from "@/api/queries";
import type { Page } from "@/api/types";
import { Loaded } from "./notice";
import { Table, type Row, type TableProps } from "./table";

const pageSize = 50;

const typingPauseMs = 200;

export function useDebounced<T>(value: T): T {
  const [settled, settle] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => settle(value), typingPauseMs);
    return (): void => clearTimeout(timer);
  }, [value]);
  return settled;
}

/** Keeps a filter in the address, so that it survives a reload and can be shared. */
export function useParam(name: string): [string, (value: string) => void] {
  const [params, setParams] = useSearchParams();
  function set(value: string): void {
    const next = new URLSearchParams(params);
    if (value) next.set(name, value);
    else next.delete(name);
    setParams(next, { replace: true });
  }
  return [params.get(name) ?? "", set];
}

/** Keeps a list's page in the history entry, so that Back returns to it. Another selection starts at the first page. */
function usePosition<T>(selection: unknown, first: T): [T, (position: T) => void] {
  const key = JSON.stringify(selection);
  const state = useHistoryState<Partial<Record<string, T>> | null>();
  return [state?.[key] ?? first, (position): void => history.replaceState({ ...state, [key]: position }, "")];
}

/** Changes the address only after a pause, because Safari throws an error after 100 quick changes. */
export function SearchBox({ param = "q", label = "Filter by name" }: { param?: string; label?: string }): ReactNode {
  const [stored, store] = useParam(param);
  const [typed, setTyped] = useState<string>();
  const settle = useEffectEvent((text: string) => {
    store(text);
    setTyped(undefined);
  });
  useEffect(() => {
    const timer = typed === undefined ? undefined : setTimeout(() => settle(typed), typingPauseMs);
    return (): void => clearTimeout(timer);
  }, [typed]);
  return (
    <input
      type="search"
      className="input flex-[1_1_7rem] md:max-w-xs"
      aria-label={label}
      placeholder={label}
      maxLength={500}
      autoCapitalize="none"
      spellCheck={false}
      value={typed ?? stored}
      onChange={(event) => setTyped(event.target.value)}
    />
  );
}

export function SelectFilter({
  param,
  label,
  options,
}: {
  param: string;
  label: string;
  options: [string, string][];
}): ReactNode {
  const [value, setValue] = useParam(param);
  return (
    <select
      className="input w-auto"
      aria-label={label}
      value={value}
      onChange={(event) => setValue(event.target.value)}
    >
      {options.map(([option, text]) => (
        <option key={option} value={option}>
          {text}
        </option>
      ))}
    </select>
  );
}

interface ListProps<T> extends TableProps<T> {
  path: string;
  query?: Query;
  /** The list has a search box for names. */
  searchable?: boolean;
  /** More controls above the table. */
  filters?: ReactNode;
}

function useSearch(searchable: boolean | undefined): string {
  const [text] = useParam("q");
  return searchable ? text : "";
}

function Frame({
  searchable,
  filters,
  children,
}: {
  searchable?: boolean;
  filters?: ReactNode;
  children: ReactNode;
}): ReactNode {
  return (
    <div className="flex min-w-0 flex-col gap-3">
      {(searchable === true || filters !== undefined) && (
        <div className="flex flex-wrap gap-2">
          {searchable && <SearchBox />}
          {filters}
        </div>
      )}
      {children}
    </div>
  );
}

/** A list that the server filters and pages, so that its cost does not depend on its length. */
export function PagedList<T extends Row>({
  path,
  query,
  searchable,
  filters,
  isAudited,
  ...table
}: ListProps<T> & { isAudited?: boolean }): ReactNode {
  const search = useSearch(searchable);
  const selection = { page_size: pageSize, filter: searchFilter(search), ...query };
  // A page token is valid only for the selection that it came from.
  const [tokens, setTokens] = usePosition<string[]>([path, selection], []);
  const result = useApi<Page<T>>(path, {
    query: { ...selection, page_token: tokens.at(-1) },
    keepPrevious: true,
    isAudited,
  });
  const next = result.isPlaceholderData ? undefined : result.data?.next_page_token;
  let empty = search ? `No ${table.noun} match the filter.` : table.empty;
  if (next || tokens.length > 0) empty = `This page has no ${table.noun}.`;
  return (
    <Frame searchable={searchable} filters={filters}>
      <Loaded result={result}>
        {(page) => <Table {...table} rows={page.items} empty={result.isPlaceholderData ? "Loading…" : empty} />}
      </Loaded>
      <Pager
        index={tokens.length}
        hasNext={Boolean(next)}
        turn={(step) => setTokens(step > 0 && next ? [...tokens, next] : tokens.slice(0, -1))}
      />
    </Frame>
  );
}

/** A list that the API cannot filter. The browser reads it whole. */
export function WholeList<T extends Row>({ path, query, searchable, filters, ...table }: ListProps<T>): ReactNode {
  const search = useSearch(searchable).trim().toLowerCase();
  const result = useAll<T>(path, { query });
  const rows = (result.data ?? []).filter((row) =>
    (table.nameOf?.(row) ?? row.name ?? "").toLowerCase().includes(search),
  );
  const last = Math.max(Math.ceil(rows.length / pageSize) - 1, 0);
  const [wanted, setIndex] = usePosition<number>([path, query, search], 0);
  const index = Math.min(wanted, last);
  return (
    <Frame searchable={searchable} filters={filters}>
      <Loaded result={result}>
        {() => (
          <Table
            {...table}
            rows={rows.slice(index * pageSize, (index + 1) * pageSize)}
            empty={search ? `No ${table.noun} match the filter.` : table.empty}
          />
        )}
      </Loaded>
      <Pager index={index} hasNext={index < last} turn={(step) => setIndex(index + step)} />
    </Frame>
  );
}

function Pager({ index, hasNext, turn }: { index: number; hasNext: boolean; turn: (step: 1 | -1) => void }): ReactNode {
  if (index === 0 && !hasNext) return null;
  // A disabled button would lose the keyboard's focus.
  return (
    <div className="flex items-center justify-end gap-2">
      <span className="mr-2 text-quiet">Page {index + 1}</span>
      <button className="button" aria-disabled={index === 0} onClick={() => index > 0 && turn(-1)}>
        Previous
      </button>
      <button className="button" aria-disabled={!hasNext} onClick={() => hasNext && turn(1)}>
        Next
      </button>
    </div>
  );
}
