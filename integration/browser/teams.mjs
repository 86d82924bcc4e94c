// An operator creates a team, changes it and removes it.
import { live, nav } from './frame.mjs'

export async function teams({ open, look, step, link }) {
  const { page, done } = await open()
  const dialog = page.getByRole('dialog')
  const table = page.getByRole('region', { name: 'Table of teams' })
  await page.goto(link)
  await live(page)
  await nav(page, 'Shares')

  await step('a team is created', async () => {
    await page.getByRole('button', { name: 'New team' }).click()
    await dialog.getByLabel('Name').fill('shop')
    await dialog.getByLabel('CPUs').fill('40')
    await dialog.getByLabel('Memory').fill('128')
    await dialog.getByText('dcos team create shop --cpus 40 --mem 128g').waitFor()
    await look(page, 'team-new')
    await dialog.getByRole('button', { name: 'Create' }).click()
    await table.getByText('40 CPU, 128 GiB').waitFor()
  })

  await step('it gets a member, and keeps its quota', async () => {
    await page.getByRole('button', { name: 'Edit shop' }).click()
    await dialog.getByLabel('Members').fill('admin')
    await dialog.getByRole('button', { name: 'Save' }).click()
    await table.getByText('admin').waitFor()
    await table.getByText('40 CPU, 128 GiB').waitFor()
    await look(page, 'teams')
  })

  await step('it is removed', async () => {
    await page.getByRole('button', { name: 'Remove shop' }).click()
    await dialog.getByRole('button', { name: 'Remove' }).click()
    await table.waitFor({ state: 'detached' })
  })
  await done()
}
