// What users with few grants see: only what they have access to, and what they may not do is disabled with a
// reason, or not offered at all.
import { at, head, live, nav, row } from './frame.mjs'

export async function rights({ open, enter, add, look, dcos, must, step, link }) {
  await add('app', { id: '/web', cmd: 'exec sleep 100000' })
  await dcos('package', 'install', 'hello-world', '--yes')
  const { page, done } = await open('401 (Unauthorized)')
  await enter(page, 'reader', '/apps=read')

  await step('a user without access to nodes sees the apps', async () => {
    await live(page)
    await page.getByText('You see only part of this cluster').waitFor()
    await look(page, 'rights-overview')
    await at(page, '#/nodes')
    await page.getByRole('heading', { name: 'You do not have access to nodes' }).waitFor()
    await page.getByText('reader has no grant for read on /nodes').waitFor()
    await look(page, 'rights-nodes')
    await nav(page, 'Apps')
    await row(page, '/web').getByText('running').waitFor()
  })

  await step('screens that a user may not see are not in the navigation', async () => {
    const names = await page.getByRole('navigation', { name: 'Main' }).getByRole('link').allTextContents()
    must(!/People|Nodes|Catalog|Secrets/.test(names.join()), `the navigation has ${names}`)
  })

  // refused checks that a control cannot be used: it is missing, or disabled with a reason.
  const refused = async (scope, name, why) => {
    const button = scope.getByRole('button', { name, exact: true })
    if (await button.count() === 0) return
    must(await button.isDisabled(), `${name} can be clicked`)
    const reason = await button.evaluate(b => document.getElementById(b.getAttribute('aria-describedby'))?.innerText ?? '')
    must(reason.includes(why), `${name} is disabled with reason ${JSON.stringify(reason)}, want ${why}`)
  }
  await step('actions that the user may not do are not offered, or disabled with a reason', async () => {
    await refused(page, 'Install a package', 'write on /packages')
    await refused(page, 'Run an app', 'write on /apps')
    await row(page, '/web').getByRole('button').click()
    await head(page, '/web').waitFor()
    for (const name of ['Scale', 'Restart', 'Remove']) await refused(head(page, '/web'), name, 'write on /apps')
    await look(page, 'rights-service')
    await page.getByRole('tab', { name: 'Configuration' }).click()
    await page.getByRole('region', { name: 'Definition' }).getByText('exec sleep 100000').waitFor()
    await refused(page, 'Edit', 'write on /apps')
    await nav(page, 'Tasks')
    await page.locator('[role=row][data-key]').first().getByRole('button').click()
    await refused(page, 'Kill task', 'write on /apps')
    await refused(page, 'Download', 'read on /logs')
    await look(page, 'rights-task')
    await at(page, '#/catalog')
    await page.getByRole('heading', { name: 'You do not have access to the catalog' }).waitFor()
  })
  await done()

  const buyer = await open('401 (Unauthorized)')
  await enter(buyer.page, 'buyer', '/packages=read', '/apps=read,write')
  await step('a user who may read but not install packages is told so', async () => {
    await nav(buyer.page, 'Catalog')
    await buyer.page.getByRole('heading', { level: 1, name: 'Catalog' }).waitFor() // the last view also links to hello-world
    await buyer.page.getByRole('link', { name: /hello-world/ }).first().click()
    await buyer.page.getByText(/^Installing a package requires a grant for write on \/packages/).waitFor()
    for (const name of ['Install hello-world', 'Uninstall /hello-world']) await refused(buyer.page, name, 'write on /packages')
    await look(buyer.page, 'rights-package')
  })
  await buyer.done()

  const nobody = await open('401 (Unauthorized)', '403 (Forbidden)')
  await enter(nobody.page, 'nobody')
  await step('a user without any grants is told so', async () => {
    await nobody.page.getByRole('heading', { name: /^You do not have access to/ }).waitFor()
    await look(nobody.page, 'rights-none')
  })
  await step('a login link pasted into the open page logs in without a reload', async () => {
    const { page } = nobody
    await page.getByRole('button', { name: 'Log out' }).click()
    await page.getByRole('heading', { name: 'Log in to the cluster' }).waitFor()
    await page.evaluate(() => { window.stillTheSamePage = true })
    await page.goto(link) // only the fragment differs
    await page.getByRole('heading', { level: 1, name: 'Nothing needs attention.' }).waitFor()
    must(!page.url().includes('token'), 'the address still contains the token')
    must(await page.evaluate(() => window.stillTheSamePage), 'the page was reloaded')
  })
  await nobody.done()
}
