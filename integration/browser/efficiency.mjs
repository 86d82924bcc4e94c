// One node with 4 cores and 8 GiB costs 292 EUR a month: 36.50 a core and 18.25 a GiB. It runs /shop/web, twice
// 0.5 cores and 256 MiB, and /lab/cache, 1.5 cores and 1 GiB.
import { at, live, nav, until } from './frame.mjs'

export async function efficiency({ open, look, dcos, must, step, add, link, enter }) {
  const { page, done } = await open()
  const rowOf = (table, text) => page.getByRole('region', { name: `Table of ${table}` }).getByRole('row').filter({ hasText: text })
  const figures = async name => (await rowOf('costs', name).getByRole('cell').allInnerTexts()).slice(2).map(text => Number(text.replaceAll(/[^\d.]/g, '')))
  const tab = name => page.getByRole('tab', { name }).click()
  await page.goto(link)
  await live(page)

  await step('the report has the figures of the command line', async () => {
    await nav(page, 'Efficiency')
    await page.getByRole('region', { name: 'The cluster', exact: true }).getByText('~292.00 EUR').waitFor()
    await page.getByRole('region', { name: 'Unreserved' }).getByText('1.50 cores, 6.50 GiB').waitFor()
    await until('the row of /lab', async () => {
      await page.reload()
      await rowOf('costs', '/lab').waitFor()
      const { used } = JSON.parse(await dcos('report', '--json')).rows.find(r => r.name === '/lab')
      const got = await figures('/lab'), want = [73, 73, used.estimatedCost, 73 - used.estimatedCost, 292]
      return want.every((n, i) => Math.abs(got[i] - n) < 0.015) || `${got}, expected ${want}`
    })
    await rowOf('savings', '/lab/cache').getByText('dcos rightsize /lab/cache --apply').waitFor()
    await look(page, 'report')
    await page.getByRole('button', { name: 'Cores' }).click()
    await page.getByRole('button', { name: '/shop', exact: true }).click()
    await rowOf('costs', '/shop/web').waitFor()
    must((await figures('/shop/web')).slice(0, 2).join() === '1,1', 'the cores of /shop/web')
  })

  await step('an app is right-sized', async () => {
    await tab('Right-sizing')
    await page.getByRole('button', { name: 'Right-size: /lab/cache' }).click()
    await page.getByRole('dialog').getByRole('list', { name: 'What happens' }).waitFor()
    await page.getByRole('dialog').getByRole('button', { name: 'Right-size' }).click()
    await rowOf('sizes', '/lab/cache').getByText('follows usage').waitFor()
    await look(page, 'sizes')
  })

  await step('a scaled app says why it has its instances', async () => {
    await add('app', { id: '/worker', cmd: 'exec sleep 600', priority: 'low', autoscale: { min: 2, max: 5, cpu: 70 } })
    await tab('Autoscaling')
    await rowOf('scaled apps', '/worker').getByText('2 of 2').waitFor()
    await page.getByRole('link', { name: '/worker' }).click()
    await page.getByText('priority: low').waitFor()
    await page.getByRole('list', { name: 'Figures' }).getByText(/70/).waitFor()
    await page.getByRole('list', { name: 'Advice' }).waitFor()
    await look(page, 'scaling')
  })

  await step('a scenario is tried, and a plan shown', async () => {
    await nav(page, 'Efficiency')
    await tab('What if')
    await page.getByLabel('Scale apps').fill('/shop/web=20')
    await page.keyboard.press('Enter')
    await page.getByRole('heading', { name: 'Not everything fits' }).waitFor()
    await rowOf('affected apps', '/shop/web').first().waitFor()
    await look(page, 'whatif')
    await page.getByLabel('Add nodes').fill('3')
    await page.keyboard.press('Enter')
    await page.getByRole('heading', { name: 'Everything fits', exact: true }).waitFor()
    await tab('Rebalancing')
    await page.getByRole('button', { name: 'Plan again' }).waitFor()
    await look(page, 'rebalancing')
    await done()
  })

  await step('a reader of apps sees advice and costs, but no machines', async () => {
    const { page, done } = await open('401')
    await enter(page, 'reader', '/apps=read')
    await nav(page, 'Efficiency')
    await page.getByRole('region', { name: 'Reserved and idle' }).waitFor()
    must(await page.getByRole('region', { name: 'Unreserved' }).count() === 0, 'the machines are shown')
    await at(page, '#/efficiency?tab=moves')
    await page.getByText('/nodes').first().waitFor()
    await page.getByRole('tab', { name: 'Right-sizing' }).click()
    must(await page.getByRole('button', { name: 'Right-size: /shop/web' }).isDisabled(), 'a reader may right-size')
    await done()
  })
}
