// Steps that several specs take in the console.
import { expect, type Locator, type Page } from "@playwright/test";
import { execFileSync } from "node:child_process";
import { project, url } from "./installation";

/** Opens a page of the project, such as /vms. */
export async function visit(page: Page, path = ""): Promise<void> {
  await page.goto(url(`/ui/projects/${project}${path}`));
}

export function row(page: Page, name: string): Locator {
  return page.getByRole("row").filter({ has: page.getByRole("cell", { name, exact: true }) });
}

/** Selects an item of a resource's menu, and returns the dialog that it opens. */
export async function choose(page: Page, resource: string, item: string): Promise<Locator> {
  await page.getByRole("button", { name: `Actions for ${resource}`, exact: true }).click();
  await page.getByRole("menuitem", { name: item, exact: true }).click();
  await expect(page.getByRole("menu")).toBeHidden();
  return page.getByRole("dialog");
}

/** Clicks a button of the page, and returns the dialog that it opens. */
export async function open(page: Page, button: string): Promise<Locator> {
  await page.getByRole("main").getByRole("button", { name: button, exact: true }).click();
  return page.getByRole("dialog");
}

export function submitButton(page: Page): Locator {
  return page.getByRole("dialog").locator("button:not([type])");
}

/** Submits the open form, and waits until its change has succeeded. */
export async function submit(page: Page): Promise<void> {
  const title = await page.getByRole("dialog").getByRole("heading").first().innerText();
  await submitButton(page).click();
  await expect(page.getByRole("dialog").locator("form")).toBeHidden();
  await expectSuccess(page, title);
}

export function notification(page: Page, title: string): Locator {
  return page.getByRole("log").locator("> div").filter({ hasText: title });
}

/** Waits until the notification of a change has reported its success, and dismisses it. */
export async function expectSuccess(page: Page, title: string): Promise<void> {
  const shown = notification(page, title);
  // A success disappears by itself after a few seconds, and a failure never does.
  await expect(shown.filter({ hasNotText: "Succeeded" })).toBeHidden();
  await shown.getByRole("button", { name: "Dismiss" }).evaluateAll((buttons) => {
    for (const button of buttons) (button as HTMLElement).click();
  });
}

/** Adds fields to the responses for one path of the project. */
export async function amend(page: Page, path: string, fields: object): Promise<void> {
  await page.route(`**/v1/projects/*${path}`, async (route) => {
    const response = await route.fetch();
    await route.fulfill({ response, json: { ...((await response.json()) as object), ...fields } });
  });
}

/** Presses Tab until the element has the focus. */
export async function tabTo(page: Page, target: Locator): Promise<void> {
  await expect(target).toBeVisible();
  for (let presses = 0; presses < 100; presses++) {
    if (await target.evaluate((element) => element === document.activeElement)) return;
    await page.keyboard.press("Tab");
  }
  throw new Error(`the keyboard cannot reach ${target.toString()}`);
}

/** Returns the arguments that a shell reads from the form's hcpctl command. */
export async function copiedCommand(page: Page): Promise<string[]> {
  await page.getByRole("button", { name: "Copy as hcpctl" }).click();
  const line = await page.getByLabel("hcpctl command").innerText();
  const words = execFileSync("sh", ["-c", `printf '%s\\0' ${line}`], { encoding: "utf8" });
  return words.split("\0").slice(1, -1);
}
