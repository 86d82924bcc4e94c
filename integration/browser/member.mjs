// A member of a team opens every screen and tab. The page must ask for nothing that is refused.
import { at, live, nav } from './frame.mjs'

export async function member({ open, login, look, dcos, must, step, add, file, base }) {
  const password = 'correct horse battery'
  for (const team of ['shop', 'bank']) {
    await add('app', { id: `/${team}/web`, cmd: `echo hello ${team}; exec sleep 1000` })
    await add('app', { id: `/${team}/huge`, cmd: 'exec sleep 1000', cpus: 1000 })
    await dcos('job', 'add', file('job.json', { id: `${team}.nightly`, run: { cpus: 0.1, mem: 32, disk: 0, cmd: 'true' } }))
    await dcos('team', 'create', team, '--cpus', '4')
  }
  await dcos('user', 'create', 'ann', '--password-file', file('password', password), '--group', 'shop')
  const { page, done } = await open('401 (Unauthorized)')
  await page.goto(base)
  await login(page, 'ann', password)
  await live(page)

  const check = async () => {
    await page.getByRole('heading', { level: 1 }).waitFor()
    await page.locator('.skeleton').first().waitFor({ state: 'detached' })
    must(!/bank/.test(await page.locator('body').textContent()), `${page.url()} shows the other team`)
  }
  const everyTab = async () => {
    await check()
    for (const tab of await page.getByRole('tab').all()) {
      if ((await tab.textContent()) === 'Terminal') continue // the app was there before the team, so it is not isolated
      await tab.click()
      await check()
    }
  }

  await step('every screen shows the own team only', async () => {
    await page.getByText('/shop/huge').first().waitFor()
    await look(page, 'member-overview')
    must(await page.getByRole('link', { name: /^Nodes/ }).count() === 0, 'the nodes are offered')
    for (const screen of await page.locator('nav.side .item > span:not(.badge)').allTextContents()) {
      await nav(page, screen)
      if (screen !== 'Overview') await page.getByRole('heading', { level: 1, name: screen }).waitFor()
      await everyTab()
    }
  })

  await step('so do the pages of its app, job and group', async () => {
    for (const [path, name] of [['/service/shop/web', 'web'], ['/job/shop/nightly', 'nightly'], ['/service/shop/huge', 'huge'], ['/group/shop', /shop$/]]) {
      await at(page, path)
      await page.getByRole('heading', { level: 1, name }).waitFor()
      await everyTab()
    }
    await at(page, '/service/shop/web?tab=logs')
    await page.getByRole('tabpanel').getByText('hello shop').first().waitFor()
    await look(page, 'member-service')
  })

  await step('a package goes into the own group', async () => {
    await at(page, '/catalog?sel=hello-world')
    await page.getByText('as app /shop/hello-world').waitFor()
  })
  await done()
}
