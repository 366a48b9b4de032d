// Defaults of the console's libraries that it must override.
import { expect, project, signIn, test, url } from "./support";
import { visit } from "./support/console";

// wouter decoded the query twice, which changed typed text and cut the filter of a link at its "&".
test("a filter keeps its special characters through a sign-in", async ({ page }) => {
  const text = "a&b+c#d%41";
  await visit(page, `/vms?${new URLSearchParams({ q: text })}`);
  await page.getByRole("link", { name: "Sign in with corp" }).click();
  await page.getByLabel("User name").fill("alice");
  await page.keyboard.press("Enter");
  await expect(page.getByRole("searchbox")).toHaveValue(text);
  expect(page.url()).toContain(`/projects/${project}/vms?`);
});

// TanStack Query read the audit log again whenever its tab was shown, and each read adds an entry.
test("returning to the audit log's tab does not read it again", async ({ page }) => {
  let reads = 0;
  page.on("request", (request) => {
    if (request.url().includes("/v1/ops/audit")) reads++;
  });
  await signIn(page, "olivia");
  await page.goto(url("/ui/ops/audit?actor=corp:olivia"));
  await expect(page.locator("tbody tr").first()).toContainText("corp:olivia");
  const before = reads;
  const refreshed = page.waitForResponse("**/v1/whoami");
  await page.evaluate(() => document.dispatchEvent(new Event("visibilitychange", { bubbles: true })));
  await refreshed;
  expect(reads).toBe(before);
});
