// The master may write to /mnt, and the agent a1 comes back from a reboot.
const slow = { timeout: 120_000 }

export async function upkeep({ open, look, step, enter, base }) {
  const { page, expected, done } = await open('401')
  const dialog = page.getByRole('dialog')
  const click = name => page.getByRole('button', { name, exact: true }).click()
  const confirm = async name => {
    await dialog.getByRole('list', { name: 'What happens' }).waitFor()
    await dialog.getByRole('button', { name, exact: true }).click()
    await dialog.waitFor({ state: 'hidden' })
  }
  await enter(page, 'ada', '/=full')
  await page.goto(`${base}/#/nodes`)
  await click('Upkeep')

  await step('snapshots are scheduled', async () => {
    await click('Set up snapshots')
    await dialog.getByLabel('Target').fill('/mnt')
    await confirm('Save')
    await page.getByText(/Z\.snap/).first().waitFor(slow)
  })

  await step('the cluster gets a recovery key and backups', async () => {
    await click('Make a recovery key')
    await dialog.getByText(/^DCOS(-\w{5}){8}$/).waitFor()
    await dialog.getByLabel(/to confirm/).fill('stored')
    await look(page, 'upkeep-key')
    await confirm('Use this key')
    await click('Set up backups')
    await dialog.getByLabel('Target').fill('/mnt')
    await confirm('Save')
    await page.getByRole('row', { name: /masters \d{8}T/ }).waitFor(slow)
  })

  await step('a machine is rebooted, but not the only master', async () => {
    expected.push('status of 409')
    await click('Reboot machines')
    await dialog.getByText(/needed for a majority/).waitFor()
    await look(page, 'upkeep-refused')
    await dialog.getByLabel('Machines', { exact: true }).fill('a1')
    await dialog.getByLabel(/to confirm/).fill('reboot')
    await confirm('Reboot')
    await page.getByText('rebooting', { exact: true }).waitFor(slow)
    await look(page, 'upkeep')
    await page.getByText(/is done: 1 of 1/).waitFor(slow)
  })
  await done()
}
