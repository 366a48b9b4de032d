// Confirmations that something has overtaken, and resources that are less healthy than their state says.
import { api, expect, hcpctl, project, signIn, signInByLink, test, url } from "./support";
import { amend, choose, copiedCommand, row, submitButton, visit } from "./support/console";

const base = `/v1/projects/${project}`;
const vm = (name: string) => api<{ id: string; lifecycle: string }>("GET", `${base}/vms/${name}`);
const setBin = (hours: number) => hcpctl(`project update ${project} --bin-hours ${hours}`, { ops: true });

test.beforeEach(async ({ page }) => {
  await signInByLink(page);
});

test.describe("a stale confirmation", () => {
  let id: string;

  test.beforeEach(async () => {
    await setBin(24);
    await hcpctl("vm create stale --image tiny --flavor tiny");
    ({ id } = await vm("stale"));
  });

  test.afterEach(async () => {
    await setBin(0);
    await hcpctl(`vm delete ${id} --now --yes`);
  });

  test("does not delete for good a VM that it promised to keep in the recycle bin", async ({ page }) => {
    await visit(page, `/vms/${id}`);
    const form = await choose(page, "stale", "Delete");
    await expect(form).toContainText("stays in the recycle bin");
    await setBin(0);
    await submitButton(page).click();
    await expect(form).toContainText("What this affects has changed");
    await expect(form).toContainText("cannot be undone");
    expect(await vm(id)).toMatchObject({ lifecycle: "active" });
  });

  test("does not purge a VM that has left the recycle bin, or another one with its name", async ({ page }) => {
    await hcpctl("vm delete stale --yes");
    await visit(page, `/vms/${id}`);
    const form = await choose(page, "stale", "Delete");
    await expect(form).toContainText("cannot be undone");
    expect(await copiedCommand(page)).toContain(id);
    await hcpctl(`vm restore ${id}`);
    await submitButton(page).click();
    await expect(form).toContainText("Someone changed the lifecycle");
    expect(await vm(id)).toMatchObject({ lifecycle: "active" });
  });

  test("names the VM that a restore overwrites, and a damaged backup does not look healthy", async ({ page }) => {
    await hcpctl("backup create sunday --vm stale");
    await hcpctl("vm update stale --name renamed");
    await visit(page, "/backups/sunday");
    await expect(await choose(page, "sunday", "Restore in place")).toContainText("The VM renamed is stopped");
    await amend(page, "/backups/sunday", { usable: false, health: "failing", health_reason: "unusable" });
    await page.reload();
    await expect(page.getByText("Unusable", { exact: true })).toBeVisible();
    await page.unrouteAll({ behavior: "wait" });
    await hcpctl("backup delete sunday --yes");
  });
});

// UI9, DZ3: a resource that did not work was a green "Active", and the operator had no list of those.
test("a failing resource is not green, and the operator finds it", async ({ page }) => {
  await hcpctl("vpc create idle --cidr 10.88.0.0/16");
  await hcpctl("subnet create idle --vpc idle --cidr 10.88.1.0/24 --zone local");
  await hcpctl("load-balancer create idle --subnet idle --listeners tcp/80 --selector role=nobody");
  await visit(page, "/load-balancers/idle");
  await expect(page.getByText("Failing", { exact: true })).toHaveClass(/text-bad/);
  await expect(page.getByText("Active", { exact: true })).toBeHidden();
  await expect(page.getByText("The load balancer has no members")).toBeVisible();
  await signIn(page, "olivia");
  await page.goto(url("/ui/ops/unhealthy"));
  await expect(row(page, "idle")).toContainText("No healthy member");
  await hcpctl("load-balancer delete idle --yes");
  await hcpctl("subnet delete idle --yes");
  await hcpctl("vpc delete idle --yes");
});

test("a copied command reaches its target after another VM has taken the name", async ({ page }) => {
  await hcpctl("vm create blue --image tiny --flavor tiny");
  await hcpctl("vm snapshot create blue first");
  const { id } = await vm("blue");
  await visit(page, "/vms/blue/snapshots");
  await choose(page, "first", "Delete");
  const deleteSnapshot = await copiedCommand(page);
  await visit(page, "/vms/blue");
  await choose(page, "blue", "Delete");
  const deleteVM = await copiedCommand(page);
  await hcpctl("vm update blue --name green");
  await hcpctl("vm create blue --image tiny --flavor tiny");
  await hcpctl("vm snapshot create blue first");

  await hcpctl([...deleteSnapshot, "--yes"]);
  expect(await vm(id)).toMatchObject({ snapshots: [] });
  await hcpctl([...deleteVM, "--yes"]);
  expect(await vm("blue")).toMatchObject({ lifecycle: "active", snapshots: [{ name: "first" }] });
  await hcpctl("vm delete blue --yes");
});

for (const [noun, kind, flags] of [
  ["VM", "vm", "--image tiny --flavor tiny"],
  ["volume", "volume", "--size-gib 1 --zone local"],
]) {
  test(`the deletion of a backup says when its ${noun} is gone`, async ({ page }) => {
    await hcpctl(`${kind} create source ${flags}`);
    await hcpctl(`backup create last --${kind} source`);
    await visit(page, "/backups/last");
    await expect(await choose(page, "last", "Delete")).not.toContainText("last copy");
    await hcpctl(`${kind} delete source --yes`);
    await visit(page, "/backups/last");
    await expect(await choose(page, "last", "Delete")).toContainText(`The ${noun} source is gone`);
    await hcpctl("backup delete last --yes");
  });
}
