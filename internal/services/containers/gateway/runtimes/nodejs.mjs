// Serves a Node.js function over HTTP. It needs Node.js 18 or later, and no package.
// @ts-check
import { existsSync } from "node:fs";
import { createServer } from "node:http";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";

const maxBodyBytes = 6 << 20;

/** @typedef {{status: number, headers: Record<string, string | string[]>, body: string | Uint8Array}} Response */

/** @returns {Promise<(event: object) => unknown>} */
async function load() {
  const handler = process.env["HCP_HANDLER"] || "index.handler";
  const file = handler.slice(0, handler.lastIndexOf("."));
  const name = handler.slice(file.length + 1);
  const path = [".js", ".mjs", ".cjs"].map((ending) => resolve(file + ending)).find((path) => existsSync(path));
  if (!path) throw new Error(`the source has no ${file}.js, ${file}.mjs or ${file}.cjs`);
  const exported = await import(pathToFileURL(path).href);
  const found = exported[name] ?? exported.default?.[name];
  if (typeof found !== "function") throw new Error(`${path} exports no function ${name}`);
  return found;
}

/**
 * An object with an HTTP status is a whole response. Any other result is a body.
 * @param {any} result
 * @returns {Response}
 */
function responseOf(result) {
  const hasStatus = Number.isInteger(result?.status) && result.status >= 200 && result.status <= 599;
  const isWhole = hasStatus && Object.keys(result).every((key) => ["status", "headers", "body"].includes(key));
  const { status = 200, headers: given = {}, body } = isWhole ? result : { body: result };
  const headers = Object.fromEntries(
    Object.entries(given).map(([name, value]) => [name.toLowerCase(), [value].flat().map(String)]),
  );
  delete headers["content-length"];
  if (body === undefined || body === null) return { status, headers, body: "" };
  if (body instanceof Uint8Array)
    return { status, headers: { "content-type": "application/octet-stream", ...headers }, body };
  if (typeof body === "string")
    return { status, headers: { "content-type": "text/plain; charset=utf-8", ...headers }, body };
  return { status, headers: { "content-type": "application/json", ...headers }, body: JSON.stringify(body) };
}

/**
 * @param {import("node:http").IncomingMessage} request
 * @param {Buffer} body
 * @returns {object}
 */
function eventOf(request, body) {
  if (request.headers["hcp-trigger"]) return JSON.parse(body.toString());
  const [path, ...query] = (request.url ?? "/").split("?");
  const text = body.toString();
  return {
    trigger: "http",
    method: request.method,
    path,
    query: Object.fromEntries(new URLSearchParams(query.join("?"))),
    raw_query: query.join("?"),
    headers: request.headers,
    ...(body.equals(Buffer.from(text)) ? { body: text } : { body_base64: body.toString("base64") }),
  };
}

/**
 * @param {import("node:http").IncomingMessage} request
 * @returns {Promise<Response>}
 */
async function call(request) {
  const chunks = [];
  let size = 0;
  for await (const chunk of request) {
    size += chunk.length;
    if (size <= maxBodyBytes) chunks.push(chunk);
  }
  if (size > maxBodyBytes) return { status: 413, headers: {}, body: "the request is larger than 6 MiB\n" };
  return responseOf(await handler(eventOf(request, Buffer.concat(chunks))));
}

process.on("SIGTERM", () => process.exit(0)); // The gateway has waited for the requests.
const handler = await load();
process.on("unhandledRejection", (error) => console.error(error)); // It must not end the other invocations.
createServer({ requestTimeout: 0, maxHeaderSize: 128 << 10 }, async (request, response) => {
  try {
    const { status, headers, body } = await call(request);
    for (const [name, value] of Object.entries(headers)) response.setHeader(name, value);
    response.statusCode = status;
    response.end(body);
  } catch (error) {
    console.error(error);
    response.statusCode = 500;
    response.end("the function has failed\n");
  }
}).listen(Number(process.env["PORT"]), process.env["HCP_LISTEN"] ?? "0.0.0.0");
