// The kind "datastore" exists only in the tests of cmd/hcpd. The console has never seen it.
import type { Page } from "@playwright/test";
import { api, expect, expectAccessible, hcpctl, project, signInByLink, test } from "./support";
import { choose, copiedCommand, expectSuccess, open, row, submit, submitButton } from "./support/console";

const datastore = () => api("GET", `/v1/projects/${project}/datastores/orders`);

async function expectCommand(page: Page, command: string) {
  expect((await copiedCommand(page)).join(" ")).toBe(`${command} --project ${project}`);
}

test("a new kind gets a list, a page, forms, verbs and reads", async ({ page }) => {
  await hcpctl("vpc create prod --cidr 10.0.0.0/16");
  await hcpctl("subnet create app --vpc prod --cidr 10.0.1.0/24 --zone local");
  await hcpctl("dns-zone create shop --domain shop.example.org");
  await signInByLink(page);
  await page.getByRole("link", { name: "Datastores" }).click();

  let form = await open(page, "Create datastore");
  const typed = {
    Name: "orders",
    VPC: "prod",
    Subnet: "app",
    "DNS zone": "shop",
    Flavor: "small",
    "Storage (GiB)": "1",
  };
  for (const [label, text] of Object.entries({ ...typed, CIDRs: "10.0.0.0/8\n192.168.0.0/16" })) {
    await form.getByLabel(label, { exact: true }).fill(text);
    await page.keyboard.press("Tab");
  }
  await expectAccessible(page);
  await expectCommand(
    page,
    `datastore create orders --vpc prod --subnet app --dns-zone shop --flavor small --storage-gib 1 ` +
      `--access {"cidrs":["10.0.0.0/8","192.168.0.0/16"]}`,
  );
  await submitButton(page).click();
  await expect(form).toContainText("It cannot be shown again.");
  const password = await form.locator("code").innerText();
  await form.getByRole("button", { name: "Done" }).click();
  await expectSuccess(page, "Create datastore");
  await expect(page.getByRole("main").getByText("Available", { exact: true })).toBeVisible();
  await expect(page.getByRole("main").getByRole("link", { name: "prod" })).toBeVisible();
  await expect(row(page, "m0")).toContainText("Primary");
  await expectAccessible(page);

  const { id } = (await datastore()) as { id: string };
  await (await choose(page, "orders", "Failover")).getByLabel("Member").fill("m1");
  await expectCommand(page, `datastore failover ${id} --member m1`);
  await submit(page);
  await expect(row(page, "m1")).toContainText("Primary");

  form = await choose(page, "orders", "Edit");
  await form.getByLabel("CIDRs").fill("10.0.0.0/8");
  await expectCommand(page, `datastore update ${id} --access {"cidrs":["10.0.0.0/8"]}`);
  await submit(page);
  expect(await datastore()).toMatchObject({ access: { cidrs: ["10.0.0.0/8"] } });

  // The password is still the same, although the form's field for it was empty.
  await page.getByRole("link", { name: "Connection" }).click();
  await page.getByRole("button", { name: "Show" }).click();
  await expect(page.getByText(`postgres://admin:${password}@orders`)).toBeVisible();

  await page.getByRole("link", { name: "Datastores", exact: true }).click();
  await expect(row(page, "orders")).toContainText("m1");
  await choose(page, "orders", "Delete");
  await submit(page);
  await expect(datastore()).rejects.toThrow("404");
});
