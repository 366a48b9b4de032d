import { api, expect, hcpctl, project, signInByLink, test } from "./support";
import { choose, open, row, submit, submitButton, visit } from "./support/console";

const vm = (name = "app") => api("GET", `/v1/projects/${project}/vms/${name}`);

test.beforeEach(async ({ page }) => {
  await hcpctl("vm create app --image tiny --flavor tiny");
  await signInByLink(page);
  await visit(page, "/vms/app");
});

test.afterEach(async () => {
  await hcpctl("sim clear");
  await hcpctl("vm delete app --delete-volumes --yes");
});

test("a VM is stopped, resized, snapshotted and reverted", async ({ page }) => {
  await open(page, "Stop");
  await submit(page);
  await page.getByRole("link", { name: "Snapshots", exact: true }).click();
  await (await open(page, "Take snapshot")).getByLabel("Name").fill("before");
  await submit(page);
  await expect(await choose(page, "before", "Revert")).toContainText("Everything that app has written since");
  await submit(page);
  await choose(page, "before", "Delete");
  await submit(page);

  await (await choose(page, "app", "Resize")).getByLabel("Flavor").selectOption("small");
  await submit(page);
  await open(page, "Start");
  await submit(page);
  expect(await vm()).toMatchObject({ state: "running", flavor: { name: "small" }, snapshots: [] });
});

test("a deletion names what is lost and what is kept", async ({ page }) => {
  await hcpctl("volume create app logs --size-gib 3");
  await hcpctl("vm snapshot create app nightly");
  await page.reload();
  const form = await choose(page, "app", "Delete");
  await expect(form.getByRole("button", { name: "Cancel" })).toBeFocused();
  await expect(form.getByRole("list")).toHaveText([/boot disk.*1 snapshot: nightly$/, "volume logs of 3 GiB"]);
  await form.getByLabel("Also delete its volumes (logs)").check();
  await expect(form.getByRole("list")).toHaveText([/nightlyvolume logs of 3 GiB$/]);
});

test("a volume is created, attached, grown, detached and deleted", async ({ page }) => {
  const form = await open(page, "Create volume");
  await form.getByLabel("Name").fill("data");
  await form.getByLabel("Size (GiB)").fill("2");
  await submit(page);
  await (await choose(page, "data", "Attach")).getByRole("combobox").fill("app");
  await page.keyboard.press("Tab");
  await submit(page);
  await (await choose(page, "data", "Grow")).getByLabel("Size (GiB)").fill("4");
  await submit(page);
  expect(await vm()).toMatchObject({ volumes: [{ name: "data", size_gib: 4, state: "attached" }] });
  await choose(page, "data", "Detach");
  await submit(page);
  await (await choose(page, "data", "Delete")).getByLabel("Type data to confirm").fill("data");
  await submit(page);
  await expect(page.getByText("There are no volumes.")).toBeVisible();
});

test("a backup is restored as a new VM", async ({ page }) => {
  await page.getByRole("navigation", { name: "Sections" }).getByRole("link", { name: "Backups" }).click();
  const form = await open(page, "Create backup");
  await expect(form.getByRole("combobox", { name: "VM" })).toHaveValue("app");
  await form.getByLabel("Name").fill("monday");
  await submit(page);
  await expect(row(page, "monday")).toContainText("Active");
  await (await choose(page, "monday", "Restore as a new VM")).getByLabel("Name of the new VM").fill("restored");
  await submit(page);
  expect(await vm("restored")).toMatchObject({ lifecycle: "active" });
  await hcpctl("vm delete restored --yes");
  await hcpctl("backup delete monday --yes");
});

test("the charts and the graphical console show the VM", async ({ page }) => {
  await page.getByRole("link", { name: "Metrics" }).click();
  await expect(page.getByRole("figure", { name: "CPU" })).toContainText(/Used[\d.]+%/);
  await page.getByRole("link", { name: "Console", exact: true }).click();
  await page.getByRole("button", { name: "Open the graphical console" }).click();
  const frame = page.getByTitle("Console of app").contentFrame();
  await expect(frame.getByRole("status")).toHaveText("connected");
  await expect(frame.locator("canvas")).toBeVisible();
});

test("a job explains what it waits for, and its steps update", async ({ page }) => {
  await hcpctl("sim hang shutdown");
  await open(page, "Stop");
  await submitButton(page).click();
  await page.getByRole("link", { name: "Show the job" }).click();
  await expect(page.getByText(/The provider call “\w+” has run since/)).toBeVisible();
  const step = page.getByRole("listitem").filter({ has: page.getByText("Stop", { exact: true }) });
  await expect(step).toContainText("Running");
  await hcpctl("sim release");
  await expect(step).toContainText("Succeeded");
});
