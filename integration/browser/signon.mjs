// Single sign-on, and the People page. The provider is on another site, and knows Ann of the group "engineering".
import { live, nav } from './frame.mjs'

export async function signon({ open, look, dcos, must, step, base, link }) {
  const button = (where, name) => where.getByRole('button', { name, exact: true })
  const fill = async (page, fields, act) => {
    const dialog = page.getByRole('dialog')
    for (const [label, text] of Object.entries(fields)) await dialog.getByLabel(label, { exact: true }).fill(text)
    if (act) await button(dialog, act).click()
  }
  const admin = await open()
  const { page, seen } = await open('401 (Unauthorized)', '403 (Forbidden)')

  await step('somebody without a linked group is told what to ask for', async () => {
    await page.goto(base)
    await button(page, 'Single sign-on').waitFor()
    await look(page, 'signon-login')
    await button(page, 'Single sign-on').click()
    await page.getByText('(<b>bold</b>, engineering)').waitFor()
    await page.getByRole('link', { name: 'Back to the login' }).click()
    await button(page, 'Single sign-on').waitFor()
  })
  await step('an administrator links a group', async () => {
    await admin.page.goto(link)
    await nav(admin.page, 'People')
    await button(admin.page, 'New group').click()
    await fill(admin.page, { Name: 'devs', Permissions: '/apps=read\n/cluster=read\n/nodes=read', 'Linked groups': 'engineering' })
    await look(admin.page, 'signon-group')
    await fill(admin.page, {}, 'Create')
    await admin.page.getByText('linked to engineering').waitFor()
  })
  await step('she signs on, arrives where she wanted, and makes a token', async () => {
    await page.goto(`${base}/#/people`)
    await button(page, 'Single sign-on').click()
    await live(page)
    must(page.url() === `${base}/#/people`, `she is at ${page.url()}`)
    await button(page, 'New token').click()
    await fill(page, { Name: 'laptop', Scope: '/apps=read' }, 'Create')
    await page.getByText('DCOS_ACS_TOKEN=dcos_').waitFor()
    await button(page, 'Done').click()
  })
  await step('the administrator edits her grants and revokes the token', async () => {
    await admin.page.reload()
    await button(admin.page, 'Permissions of sso:ann@example.com').click()
    await fill(admin.page, { Permissions: '/logs=read' }, 'Save')
    await admin.page.getByText('Saved sso:ann').waitFor()
    await dcos('auth', 'can', '/logs=read', '--user', 'sso:ann@example.com')
    await look(admin.page, 'signon-people')
    await button(admin.page, 'Revoke laptop of sso:ann@example.com').click()
    await fill(admin.page, {}, 'Revoke')
    await admin.page.getByText('CI and Prometheus log in with one').waitFor()
    await admin.done()
  })
  await step('removed at the provider, she finds her open page logged out', async () => {
    console.log('please remove her')
    await button(page, 'Single sign-on').waitFor()
    must(seen.errors.length === 0, seen.errors.join('\n'))
  })
}
