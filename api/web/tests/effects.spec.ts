// A form does what it shows, and a confirmation names what is lost.
import { api, expect, expectAccessible, hcpctl, project, signInByLink, test } from "./support";
import { amend, choose, copiedCommand, open, row, submit, submitButton, visit } from "./support/console";

const base = `/v1/projects/${project}`;

test.beforeEach(async ({ page }) => {
  await signInByLink(page);
});

test.describe("a VM", () => {
  test.beforeEach(async () => {
    await hcpctl("vm create sized --image tiny --flavor tiny --disk 3 --stopped -l tier=web");
  });

  test.afterEach(async () => {
    await hcpctl("vm update sized --no-protect");
    await hcpctl("vm delete sized --yes");
  });

  // UI1: a resize sent only the flavor, so the disk grew to the flavor's size although the form showed the old one.
  test("keeps the boot disk that the form of a resize shows", async ({ page }) => {
    for (const name of ["small", "tiny"]) {
      await visit(page, "/vms/sized");
      await (await choose(page, "sized", "Resize")).getByLabel("Flavor").selectOption(name);
      expect((await copiedCommand(page)).join(" ")).toContain(`--flavor ${name} --disk-gib 3`);
      await submit(page);
      expect(await api("GET", `${base}/vms/sized`)).toMatchObject({ flavor: { name, disk_gib: 3 } });
    }
  });

  // UI11: the dialog of a revert said neither that the VM ends stopped nor that it gets its former flavor.
  test("is reverted to the state that the dialog names", async ({ page }) => {
    await hcpctl("vm snapshot create sized cold");
    await hcpctl("vm resize sized --flavor small --disk-gib 3");
    await hcpctl("vm start sized");
    await visit(page, "/vms/sized/snapshots");
    const form = await choose(page, "cold", "Revert");
    await expect(form.getByRole("listitem")).toHaveText([/^is stopped/, /^has the flavor tiny .* instead of small/]);
    const sent = page.waitForRequest((request) => request.url().endsWith("/revert"));
    await submit(page);
    expect((await sent).postDataJSON()).toMatchObject({ confirmed_volumes: [] });
    expect(await api("GET", `${base}/vms/sized`)).toMatchObject({ state: "stopped", flavor: { name: "tiny" } });
  });

  // UI5: opening the delete of a protected VM left an audit record that looked like a real attempt.
  test("has the dry run of a cancelled delete marked in the audit log", async ({ page }) => {
    await hcpctl("vm update sized --protect");
    await visit(page, "/vms/sized");
    await expect((await choose(page, "sized", "Delete")).getByRole("alert")).toContainText("protection");
    await visit(page, "/audit?action=vm.delete");
    await expect(page.locator("tbody tr").first()).toContainText("vm.delete (dry run)");
  });

  // UI7: a VM that was restored from a backup had lost its labels.
  test("is restored with the labels that the form names", async ({ page }) => {
    await hcpctl("backup create labeled --vm sized");
    await visit(page, "/backups/labeled");
    const form = await choose(page, "labeled", "Restore as a new VM");
    await form.getByLabel("Name of the new VM").fill("twin");
    await page.keyboard.press("Tab");
    await expect(form.getByRole("listitem")).toHaveText("tier=web");
    await submit(page);
    expect(await api("GET", `${base}/vms/twin`)).toMatchObject({ labels: { tier: "web" } });
    await hcpctl("vm delete twin --yes");
    await hcpctl("backup delete labeled --yes");
  });
});

// UI10: "Destroy version" had a green button, and named no loss.
test("a version of a secret is destroyed only after the secret's name is typed", async ({ page }) => {
  await api("POST", `${base}/secrets`, { name: "doomed", value: "first" });
  await api("POST", `${base}/secrets/doomed/put`, { value: "second" });
  await visit(page, "/secrets/doomed");
  const form = await choose(page, "doomed", "Destroy version");
  await expect(form).toContainText("lost for good");
  await expect(submitButton(page)).toHaveClass(/danger/);
  await form.getByLabel("Version", { exact: true }).fill("1");
  await form.getByLabel("Type doomed to confirm").fill("doom");
  await expect(submitButton(page)).toBeDisabled();
  await expectAccessible(page);
  await form.getByLabel("Type doomed to confirm").fill("doomed");
  await submit(page);
  await expect(row(page, "1")).toContainText("Destroyed");
  await hcpctl("secret delete doomed --yes");
});

// UI9: an exceeded budget was a green "Active" with "33.658983659", and a firing alarm was blue.
test("an exceeded budget and a firing alarm are red, and money has its currency", async ({ page }) => {
  await hcpctl("budget create monthly --amount 5");
  await hcpctl("alarm create busy --metric cpu_percent --above 90");
  const degraded = (reason: string) => ({ health: "degraded", health_reason: reason });
  await amend(page, "/budgets/monthly", { currency: "EUR", spent: "33.658983659", ...degraded("exceeded") });
  await amend(page, "/alarms/busy", { phase: "firing", ...degraded("firing") });
  await visit(page, "/budgets/monthly");
  await expect(page.getByText("Exceeded", { exact: true })).toHaveClass(/text-bad/);
  await expect(page.getByText("€33.66", { exact: true })).toBeVisible();
  await visit(page, "/alarms/busy");
  await expect(page.getByRole("heading", { level: 1 }).locator("+ span > span").first()).toHaveClass(/text-bad/);
  await page.unrouteAll({ behavior: "wait" });
  await hcpctl("budget delete monthly --yes");
  await hcpctl("alarm delete busy --yes");
});

test.describe("a database", () => {
  test.beforeAll(async () => {
    await hcpctl("vpc create ledger --cidr 10.77.0.0/16");
    await hcpctl("subnet create ledger --vpc ledger --cidr 10.77.1.0/24 --zone local");
    await hcpctl("database create ledger --engine postgres --subnet ledger --flavor small --storage-gib 1 --members 1");
  });

  test.afterAll(async () => {
    // The last test deletes the database, unless it has failed or was not selected.
    for (const kind of ["database-user", "database", "database-archive"]) {
      const { items } = await api<{ items: { id: string }[] }>("GET", `${base}/${kind}s`);
      for (const { id } of items) await hcpctl(`${kind} delete ${id} --force --yes`);
    }
    await hcpctl("subnet delete ledger --yes");
    await hcpctl("vpc delete ledger --yes");
  });

  // UI4: after a lost response, the repeated create said "Succeeded", and nothing about the generated password.
  test("user whose password was lost with the response can get a new one", async ({ page }) => {
    await visit(page, "/databases/ledger");
    await page.route(
      /\/database-users$/,
      async (route) => {
        await route.fetch();
        await route.abort();
      },
      { times: 1 },
    );
    const form = await open(page, "Create database user");
    await form.getByLabel("Name").fill("clerk");
    await submitButton(page).click();
    await expect(form.getByRole("alert")).toContainText("may have been applied");
    await submitButton(page).click();
    await expect(form).toContainText("The response that had the password was lost");
    await expect.poll(() => api("GET", `${base}/database-users/clerk`)).toMatchObject({ state: "active" });
    await form.getByRole("button", { name: "Set a new password" }).click();
    await form.getByLabel("Password", { exact: true }).fill("correct-horse-battery");
    const update = page.waitForRequest((request) => request.method() === "PATCH" && !request.url().includes("dry_run"));
    await submit(page);
    expect((await update).postDataJSON()).toEqual({ password: "correct-horse-battery" });
    await hcpctl("database-user delete clerk --yes");
  });

  // UI9: an available database was as grey as an unavailable one.
  test("is green while it is available, and red otherwise", async ({ page }) => {
    await visit(page, "/databases/ledger");
    await expect(page.getByText("Available", { exact: true })).toHaveClass(/text-good/);
    await amend(page, "/databases/ledger", { phase: "unavailable" });
    await page.reload();
    await expect(page.getByText("Unavailable", { exact: true })).toHaveClass(/text-bad/);
    await page.unrouteAll({ behavior: "wait" });
  });

  // UI10: the archive of a deleted database had the generic confirmation, although it has the only backups.
  test("archive is deleted only after its loss is named and its name is typed", async ({ page }) => {
    const { archive } = await api<{ archive: string }>("GET", `${base}/databases/ledger`);
    const path = `/database-archives/${archive}`;
    const { name } = await api<{ name: string }>("GET", base + path);
    await hcpctl("database delete ledger --yes");
    await visit(page, path);
    const form = await choose(page, name, "Delete");
    await expect(form).toContainText("All backups in it are lost for good");
    await expect(submitButton(page)).toBeDisabled();
    expect(await copiedCommand(page)).toContain("--force");
    await form.getByLabel(`Type ${name} to confirm`).fill(name);
    await submit(page);
    await expect(api("GET", base + path)).rejects.toThrow("404");
  });
});
