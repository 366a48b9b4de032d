import spellings from "./terms.json";

const terms = new Map(spellings.map((term) => [term.toLowerCase(), term]));

export function capitalize(text: string): string {
  return text.startsWith("vCPU") ? text : text.charAt(0).toUpperCase() + text.slice(1);
}

/** Turns an identifier into words: "running_vms" becomes "running VMs". */
export function words(identifier: string): string {
  return identifier
    .split(/[-_. ]/)
    .map((word) => terms.get(word) ?? word)
    .join(" ");
}

export function heading(identifier: string): string {
  return capitalize(words(identifier));
}

/** Turns a message of the API into a sentence. */
export function sentence(text: string): string {
  const start = /^[a-z]+[ ,]/.test(text) && !text.startsWith("hcp") ? capitalize(text) : text;
  return /[.?!]$/.test(start) ? start : `${start}.`;
}

export function number(value: number): string {
  return value.toLocaleString("en", { maximumFractionDigits: Math.abs(value) < 10 ? 2 : 1 });
}

export function count(amount: number, noun: string): string {
  return `${number(amount)} ${noun}${amount === 1 ? "" : "s"}`;
}

export function bytes(value: number): string {
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
  const power = Math.min(Math.floor(Math.log2(Math.max(value, 1)) / 10), units.length - 1);
  return `${number(value / 1024 ** power)} ${units[power] ?? ""}`;
}

export const mib = (value: number): string => bytes(value * 2 ** 20);
export const gib = (value: number): string => bytes(value * 2 ** 30);

export function sizes(size: { vcpus: number; memory_mib: number; disk_gib: number }): string {
  return `${count(size.vcpus, "vCPU")}, ${mib(size.memory_mib)} memory, ${gib(size.disk_gib)} disk`;
}

export function inCurrency(amount: number, currency: string): string {
  const digits = amount > 0 && amount < 0.01 ? { maximumSignificantDigits: 2 } : {};
  return amount.toLocaleString(undefined, { style: "currency", currency, ...digits });
}

export function duration(ms: number): string {
  if (ms < 1_000) return `${Math.round(ms)} ms`;
  if (ms < 120_000) return `${number(ms / 1_000)} s`;
  return ms < 7_200_000 ? `${Math.round(ms / 60_000)} min` : `${number(ms / 3_600_000)} h`;
}

export function dateTime(time: string | number): string {
  return new Date(time).toLocaleString(undefined, { dateStyle: "medium", timeStyle: "medium" });
}

export function timeOfDay(time: string | number): string {
  return new Date(time).toLocaleTimeString();
}

export function relativeTime(time: string, now: number): string {
  const minutes = (Date.parse(time) - now) / 60_000;
  const format = new Intl.RelativeTimeFormat("en");
  if (Math.abs(minutes) < 1) return "just now";
  if (Math.abs(minutes) < 60) return format.format(Math.trunc(minutes), "minute");
  if (Math.abs(minutes) < 2_880) return format.format(Math.trunc(minutes / 60), "hour");
  return format.format(Math.trunc(minutes / 1_440), "day");
}

/** Within its project, a service account needs no ID after its name. */
export function shortSubject(subject: string): string {
  return subject.replace(/^(sa:.+)@[0-9a-f]{32}$/, "$1");
}
