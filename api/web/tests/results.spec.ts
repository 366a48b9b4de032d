// The results of changes that have no job, and edits that someone else has overtaken.
import type { Page } from "@playwright/test";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { api, expect, hcpctl, project, signInByLink, test, url } from "./support";
import { choose, notification, open, submitButton, visit } from "./support/console";

const ops = { ops: true };

async function expectConflict(page: Page, field: string): Promise<void> {
  await submitButton(page).click();
  await expect(page.getByRole("dialog").getByRole("alert")).toContainText(`Someone changed the ${field}`);
}

// UI2: the import of an image whose URL returned 404 was reported as "Succeeded".
test("an import that fails is reported as failed", async ({ page }) => {
  const mirror = createServer((_, response) => response.writeHead(404).end());
  await new Promise<void>((resolve) => mirror.listen(0, "127.0.0.1", resolve));
  try {
    await signInByLink(page, "ops");
    await page.goto(url("/ui/ops/images"));
    const form = await open(page, "Import image");
    const address = `http://127.0.0.1:${(mirror.address() as AddressInfo).port}/absent.qcow2`;
    for (const [label, text] of Object.entries({ Name: "absent", Version: "1", URL: address })) {
      await form.getByLabel(label, { exact: true }).fill(text);
    }
    await form.getByLabel("Checksum").fill("a".repeat(64));
    await submitButton(page).click();
    await expect(notification(page, "Import image")).toContainText(/Failed.*404/);
    await hcpctl("image delete absent --yes", ops);
  } finally {
    mirror.close().closeAllConnections();
  }
});

// UI2: the probe of a cluster that was down was reported as "Succeeded".
test("a probe reports whether it has reached the cluster", async ({ page }) => {
  await signInByLink(page, "ops");
  await page.goto(url("/ui/ops/clusters"));
  await hcpctl("sim down");
  try {
    await choose(page, "local-sim", "Probe");
    await submitButton(page).click();
    await expect(notification(page, "Probe")).toContainText(/Failed.*The cluster is unreachable/);
  } finally {
    await hcpctl("sim up");
    await hcpctl("cluster probe local-sim", ops);
  }
  await page.getByRole("button", { name: "Dismiss" }).click();
  await choose(page, "local-sim", "Probe");
  await submitButton(page).click();
  await expect(notification(page, "Probe")).toContainText("Succeeded");
});

// UI3: Set limits and Edit project overwrote someone else's change of the same field.
test("an operator's edit never overwrites someone else's change", async ({ page }) => {
  await hcpctl("project create contested --org dev", ops);
  await signInByLink(page, "ops");
  await page.goto(url("/ui/ops/projects/contested/quota"));
  await (await open(page, "Set limits")).getByLabel("VMs", { exact: true }).fill("5");
  await hcpctl("quota set project contested --vms 7", ops);
  await expectConflict(page, "VMs");
  await page.getByRole("button", { name: "Cancel" }).click();

  await (await choose(page, "contested", "Edit")).getByLabel("Recycle bin").fill("5");
  await hcpctl("project update contested --bin-hours 7", ops);
  await expectConflict(page, "bin hours");
  expect(await api("GET", "/v1/ops/projects/contested")).toMatchObject({ bin_hours: 7 });
  await hcpctl("project delete contested --yes", ops);
});

// UI3: Change role and Resize overwrote someone else's change of the same field.
test("an owner's edit never overwrites someone else's change", async ({ page }) => {
  const members = `/v1/projects/${project}/members`;
  const { id } = await api<{ id: string }>("POST", members, { subject: "corp:rita", role: "project-viewer" });
  await signInByLink(page);
  await visit(page, "/members");
  const form = await choose(page, "corp:rita", "Change role");
  await form.getByLabel("Role", { exact: true }).selectOption("project-owner");
  await hcpctl(`member update ${id} --role project-operator`);
  await expectConflict(page, "role");
  expect(await api("GET", `${members}/${id}`)).toMatchObject({ role: "project-operator" });
  await hcpctl(`member remove ${id} --yes`);

  await hcpctl("vm create contested --image tiny --flavor tiny --stopped");
  await visit(page, "/vms/contested");
  await (await choose(page, "contested", "Resize")).getByLabel("Flavor").selectOption("small");
  await hcpctl("vm resize contested --flavor large --disk-gib 1");
  await expectConflict(page, "flavor");
  await hcpctl("vm delete contested --yes");
});
