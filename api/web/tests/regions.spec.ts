import { expect, project, signInByLink, test, url } from "./support";

test("the region menu opens the same project in another region", async ({ page }) => {
  await signInByLink(page);
  await expect(page.getByRole("button", { name: `Project ${project}` })).toBeVisible();
  await expect(page.getByRole("button", { name: /^Region / })).toHaveCount(0);

  const items = [
    { name: "ap", endpoint: url("/ap"), home: false, local: false, health: "unreachable" },
    { name: "eu", endpoint: url(""), home: true, local: true, health: "healthy" },
    { name: "us", endpoint: url("/us"), home: false, local: false, health: "healthy" },
  ];
  await page.route("**/v1/regions*", (route) => route.fulfill({ json: { items, next_page_token: "" } }));
  await page.route("**/us/ui/**", (route) => route.fulfill({ contentType: "text/html", body: "<title>us</title>" }));
  await page.reload();
  const here = page.url();
  await page.getByRole("button", { name: "Region eu" }).click();
  await expect(page.getByRole("menuitemradio")).toHaveText(["ap (unreachable)", "eu", "us"]);
  await page.getByRole("menuitemradio", { name: "us" }).click();
  await expect(page).toHaveURL(here.replace("/ui/", "/us/ui/"));
});
