// The cluster keeps shop/web:1, which /shop/web runs, and shop/web:draft.
export async function images({ open, look, step, enter }) {
  const { page, done } = await open('401')
  const dialog = page.getByRole('dialog', { name: /^Remove/ })
  await enter(page, 'ada', '/=full')
  await page.getByRole('link', { name: 'Images', exact: true }).click()

  await step('a tag is removed, and then its image', async () => {
    await page.getByText('/shop/migrate, /shop/web').waitFor()
    await look(page, 'images')
    await page.getByRole('row').filter({ hasText: 'draft' }).getByRole('button').click()
    for (const [name, state] of [['Remove the tag draft', 'visible'], ['Remove the image', 'hidden']]) {
      await look(page, `images-${state}`)
      await page.getByRole('button', { name }).click()
      await dialog.getByRole('list', { name: 'What happens' }).waitFor()
      await dialog.getByRole('button', { name: 'Remove', exact: true }).click()
      await page.getByText('expires', { exact: true }).first().waitFor({ state })
    }
  })
  await step('a build shows its output while it runs', async () => {
    await page.getByRole('link', { name: 'Builds' }).click()
    await page.getByText('No recent builds').waitFor()
    console.log('please build')
    await page.getByRole('row').filter({ hasText: 'running' }).getByRole('button').click()
    for (const text of [/\d <b>began/, /Error: the build was stopped/]) {
      await page.getByRole('region', { name: 'Output' }).filter({ hasText: text }).waitFor({ timeout: 60_000 })
    }
    await look(page, 'builds')
  })
  await step('a preview shows its apps and when it ends', async () => {
    await page.getByRole('link', { name: /^Apps/ }).first().click()
    await page.getByRole('link', { name: 'Environments' }).click()
    await page.getByRole('row').filter({ hasText: /pr-7.*until/ }).getByRole('button').click()
    await page.getByText('--environment pr-7').waitFor()
    await page.getByRole('link', { name: '/shop/web' }).waitFor()
    await look(page, 'environments')
  })
  await done()
}
