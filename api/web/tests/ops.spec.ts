import { api, expect, hcpctl, signIn, signInByLink, test, url } from "./support";
import { choose, copiedCommand, open, row, submit, submitButton } from "./support/console";

const ops = { ops: true };

test.beforeEach(async ({ page }) => {
  await signIn(page, "olivia");
});

test("a drain names its VMs first, and then empties the host", async ({ page }) => {
  await hcpctl("vm create moved --image tiny --flavor tiny");
  const { id } = await api<{ id: string }>("GET", "/v1/projects/demo/vms/moved");
  // HCP learns the host from its next inventory scan.
  const hostOf = async () => (await api<{ host?: string }>("GET", `/v1/ops/vms/${id}`)).host ?? "";
  await expect.poll(hostOf).not.toBe("");
  const host = await hostOf();
  await page.goto(url("/ui/ops/hosts"));
  await expect(await choose(page, `${host} of local-sim`, "Drain")).toContainText("demo/moved");
  await submit(page);
  await expect(row(page, "demo/moved")).toContainText("Migrated");

  await page.getByRole("link", { name: "Hosts" }).click();
  await expect(row(page, host)).toContainText("Cordoned");
  await choose(page, `${host} of local-sim`, "Uncordon");
  await submit(page);
  await expect(row(page, host)).not.toContainText("Cordoned");
  await hcpctl("vm delete moved --yes");
});

test("an operator creates a project with an owner and a quota", async ({ page }) => {
  await page.goto(url("/ui/ops/projects"));
  let form = await open(page, "Create project");
  await form.getByLabel("Name").fill("lab");
  await form.getByLabel("Organization").selectOption("dev");
  await submit(page);
  form = await open(page, "Grant a role");
  await form.getByLabel("Subject").fill("corp:erin");
  await form.getByLabel("Role").selectOption("project-owner");
  await submit(page);
  await expect(row(page, "corp:erin")).toContainText("project-owner");

  await hcpctl("quota set project lab --vcpus 8 --gpus 1", ops);
  await page.getByRole("link", { name: "Quota" }).click();
  form = await open(page, "Set limits");
  await form.getByLabel("VMs", { exact: true }).fill("5");
  await form.getByLabel("GPUs").clear();
  expect(await copiedCommand(page)).toEqual("quota set project lab --vms 5 --gpus unlimited".split(" "));
  await submit(page);
  for (const [resource, limit] of Object.entries({ VMs: "5", vCPUs: "8", GPUs: "Unlimited" })) {
    await expect(row(page, resource).getByRole("cell").nth(2)).toHaveText(limit);
  }

  await page.goto(url("/ui/ops/audit?actor=corp:olivia&action=ops.quota.write"));
  await expect(page.locator("tbody tr").first()).toContainText("corp:olivia");
  await page.goto(url("/ui/ops/projects/lab"));
  await choose(page, "corp:erin", "Revoke");
  await submit(page);
  await choose(page, "lab", "Delete");
  await submit(page);
  await expect(page.getByRole("heading", { level: 1 })).toHaveText("Projects");
  await expect(row(page, "lab")).toBeHidden();
});

test("the commands of the catalog's forms are valid", async ({ page }) => {
  await page.goto(url("/ui/ops/flavors"));
  let form = await open(page, "Create flavor");
  for (const [label, text] of Object.entries({ Name: "huge", vCPUs: "64", Memory: "4096", Disk: "10" })) {
    await form.getByLabel(label).fill(text);
  }
  await hcpctl([...(await copiedCommand(page)), "--dry-run"], ops);
  await submit(page);
  await choose(page, "huge", "Retire");
  await hcpctl([...(await copiedCommand(page)), "--dry-run"], ops);
  await submit(page);
  await expect(row(page, "huge")).toContainText("Retired");
  await choose(page, "huge", "Delete");
  await submit(page);

  await page.goto(url("/ui/ops/zones"));
  await expect(row(page, "local")).toBeVisible();
  await expect(page.getByRole("button", { name: "Create zone" }), "a cloud operator cannot change zones").toBeHidden();
  await signInByLink(page, "ops");
  await page.getByRole("navigation", { name: "Main" }).getByText("Catalog").click();
  await page.getByRole("link", { name: "Zones" }).click();
  form = await open(page, "Create zone");
  await form.getByLabel("Name").fill("west");
  await form.getByLabel("Region").fill("west");
  await hcpctl([...(await copiedCommand(page)), "--dry-run"], ops);
  await submit(page);
  await choose(page, "west", "Delete");
  await submit(page);
  await expect(row(page, "west")).toBeHidden();
});

test("with self-service off, an owner cannot add a member", async ({ page, openBrowser }) => {
  await page.goto(url("/ui/ops/projects"));
  await open(page, "Turn off");
  await submit(page);
  const owner = await openBrowser();
  await signIn(owner, "alice");
  await owner.getByRole("link", { name: "Members" }).click();
  await expect(owner.getByText("Only operators can grant access")).toBeVisible();
  await expect(owner.getByRole("button", { name: "Add member" })).toBeHidden();
  await open(page, "Turn on");
  await submit(page);
});

test("the status shows an outage, and is unknown while it cannot be read", async ({ page }) => {
  await page.goto(url("/ui/ops"));
  await expect(row(page, "local-sim")).toContainText("Reachable");
  await hcpctl("sim down");
  await hcpctl("cluster probe local-sim", ops).catch(() => "The probe fails.");
  await expect(row(page, "local-sim")).toContainText("Unreachable");
  await expect(page.getByText("Nothing needs attention.")).toBeHidden();
  await hcpctl("sim up");
  await hcpctl("cluster probe local-sim", ops);
  await expect(row(page, "local-sim")).toContainText("Reachable");

  await page.route(/\/v1\/ops\/system$/, (route) => route.abort());
  await expect(page.getByRole("heading", { level: 1 }).locator("+ span")).toHaveText("Unknown");
});

test("an operator backs up HCP, and sees that its key was not exported", async ({ page }) => {
  await page.goto(url("/ui/ops/system-backups"));
  await open(page, "Back up now");
  expect(await copiedCommand(page)).toEqual(["system", "backup", "create"]);
  await submit(page);
  await expect(page.getByRole("row").filter({ hasText: "Not exported" }).first()).toContainText("Available");
});

test("an operator adopts an orphan into a project", async ({ page }) => {
  // A marker that is newer than all VMs would put HCP into observe mode.
  await hcpctl("vm create newest --image tiny --flavor tiny");
  const { installation } = await api<{ installation: string }>("GET", "/v1/ops/system");
  const marker = "vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071";
  await hcpctl(`sim oob create --name stray --power running --marker ${marker} --installation ${installation}`);
  await page.goto(url("/ui/ops/orphans"));
  await expect(row(page, "stray")).toContainText("Its project is unknown");
  const form = await choose(page, "stray", "Adopt");
  await form.getByLabel("Project").selectOption("demo");
  await expect(form).toContainText("HCP adopts 1 orphan: vm stray");
  expect(await copiedCommand(page)).toEqual(["system", "adopt", marker, "--project", "demo"]);
  await submitButton(page).click();
  await expect(row(page, "stray")).toBeHidden();
  await hcpctl("vm wait stray");
  await hcpctl("vm update stray --no-protect");
  await hcpctl("vm delete stray newest --yes");
});
