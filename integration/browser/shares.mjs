// The framework "example" runs two tasks in the role eng, whose weight is 3, beside an app.
import { live, nav } from './frame.mjs'

export async function shares({ open, look, dcos, must, step, add, link, enter }) {
  const { page, done } = await open()
  const rowOf = (page, table, text) => page.getByRole('region', { name: `Table of ${table}` }).getByRole('row').filter({ hasText: text })
  const card = page.getByRole('region', { name: 'Framework example' })
  await add('app', { id: '/web', cmd: 'exec sleep 600' })
  await page.goto(link)
  await live(page)

  await step('each role has its share', async () => {
    await nav(page, 'Shares')
    await rowOf(page, 'roles', 'eng').getByText('0.2 CPU, 64 MiB').waitFor()
    await rowOf(page, 'roles', 'eng').getByText('fair: 75%').waitFor()
    await rowOf(page, 'roles', '*').getByText('fair: 25%').waitFor()
  })

  await step('a task leads to its framework, which shows how it fares and what its tasks wrote', async () => {
    await nav(page, 'Tasks')
    await page.getByRole('searchbox').fill('part-2')
    await page.getByRole('button', { name: /^Open \/frameworks\/example/ }).click()
    await page.getByRole('link', { name: /^\/frameworks\/example/ }).click()
    await card.getByText('has 2 tasks, 2 of them running').waitFor()
    await card.getByRole('button', { name: 'part-1.1' }).click()
    await card.getByRole('log').getByText('<b>part 1</b>').waitFor()
    await look(page, 'shares')
  })

  await step('a reader cannot tear it down', async () => {
    const { page, done } = await open('401')
    await enter(page, 'reader', '/apps=read')
    await nav(page, 'Shares')
    await page.getByRole('link', { name: 'example' }).click()
    await page.getByText('has 2 tasks').waitFor()
    must(await page.getByRole('button', { name: 'Tear down' }).count() === 0, 'a reader is offered the teardown')
    await done()
  })

  await step('it is torn down', async () => {
    await card.getByRole('button', { name: 'Tear down' }).click()
    const dialog = page.getByRole('dialog')
    await dialog.getByText('kill its 2 tasks').waitFor()
    await dialog.getByLabel(/to confirm/).fill('teardown')
    await dialog.getByRole('button', { name: 'Tear down' }).click()
    await rowOf(page, 'frameworks', 'example').getByText('removed').waitFor()
    await rowOf(page, 'tasks', 'part-1.1').getByText('stopped').waitFor()
    await dcos('marathon', 'app', 'remove', '/web')
    await done()
  })
}
