// A whole application on the page: a secret, a group with a migration, and a nightly job.
import { at, head, live, nav, row } from './frame.mjs'

const value = 'marked-value-7f3a'
const small = { cpus: 0.1, mem: 32 }
const secret = { env: { PASSWORD: { secret: 'db' } }, secrets: { db: { source: '/shop/password' } } }

export async function application({ open, look, dcos, must, until, step, file, link, enter }) {
  const { page, done } = await open('409') // the page asks whether a run may be suspended without a restart
  const button = name => page.getByRole('button', { name, exact: true })
  const dialog = page.getByRole('dialog')
  // confirm waits for what the cluster says would happen, and agrees.
  const confirm = async (act, would) => {
    await dialog.getByRole('list', { name: 'What happens' }).getByText(would).first().waitFor()
    await dialog.getByRole('button', { name: act, exact: true }).click()
    await dialog.waitFor({ state: 'detached' })
  }
  const release = (name, migration) => dcos('apply', '--no-wait', '--name', 'shop', file('shop.yaml', [
    { kind: 'app', id: '/shop/data/db', cmd: 'exec sleep 600', ...small },
    { kind: 'app', id: '/shop/web', cmd: `echo "${name} has \${#PASSWORD} letters"; exec sleep 600`, instances: 2, dependencies: ['/shop/data/db'], ...small, ...secret },
    { kind: 'job', id: 'shop.migrate', after: ['/shop/data/db'], before: ['/shop/web'], run: { cmd: migration, disk: 0, ...small } },
  ].map(d => JSON.stringify(d)).join('\n---\n')))
  const web = async () => JSON.parse(await dcos('marathon', 'app', 'show', '/shop/web'))
  await page.goto(link)
  await live(page)

  await step('a secret is set, and the browser keeps nothing of its value', async () => {
    await nav(page, 'Secrets')
    await button('Add a secret').click()
    await dialog.getByLabel('Path').fill('/shop/password')
    await dialog.getByLabel('Type or paste it').check()
    await dialog.getByLabel('Value', { exact: true }).fill(value)
    await dialog.getByRole('button', { name: 'Add', exact: true }).click()
    await page.getByText('Nothing uses it.').waitFor()
    const kept = await page.evaluate(() => JSON.stringify([location.href, { ...localStorage }, { ...sessionStorage }, document.documentElement.outerHTML]))
    must(!kept.includes(value), 'the value is still in the browser')
  })

  await step('the tree has the totals of its groups, and folds by keyboard', async () => {
    await release('first', 'true')
    await nav(page, 'Apps')
    await row(page, '/shop/').getByText('3/3').waitFor()
    await row(page, '/shop/').getByText('96 MiB').waitFor()
    await look(page, 'application-tree')
    await button('Open /shop/data/db').focus()
    for (let i = 0; i < 2; i++) await page.keyboard.press('ArrowLeft') // to its group, which then folds
    await row(page, '/shop/data/db').waitFor({ state: 'detached' })
    await page.getByRole('searchbox').fill('db')
    await row(page, '/shop/data/db').waitFor()
    await row(page, '/shop/').getByText('1/1').waitFor()
  })

  await step('the group shows its logs, and is scaled as a whole', async () => {
    await button('Open group /shop').click()
    await page.getByRole('tab', { name: 'Logs' }).click()
    await page.getByRole('log').getByText(`first has ${value.length} letters`).first().waitFor()
    await page.getByRole('region', { name: /^Deployment of/ }).waitFor({ state: 'detached' })
    await button('Scale').click()
    await confirm('Scale', '/shop/web')
    await head(page, '/shop').getByText('6 of 6 instances running').waitFor()
    await page.getByRole('region', { name: /^Deployment of/ }).waitFor({ state: 'detached' })
  })

  await step('a failing migration needs attention, and leads to its log', async () => {
    await release('second', 'echo no such column >&2; exit 3')
    await nav(page, 'Overview')
    await page.getByRole('link', { name: 'Open: The deployment of /shop has failed' }).click()
    const failed = page.getByRole('region', { name: 'Deployment of /shop: failed' })
    await failed.getByText('not done').first().waitFor()
    await look(page, 'application-group')
    await failed.getByRole('link', { name: '/shop/migrate' }).last().click()
    await page.getByRole('region', { name: /^Run / }).getByText('exit code 3', { exact: true }).waitFor()
    await page.getByRole('log').getByText('no such column').waitFor()
    await at(page, '#/group/shop')
    await button('Roll back').click()
    await confirm('Roll back', 'migrate')
    await failed.waitFor({ state: 'detached' })
  })

  await step('an app shows what it needs, and its editor keeps that', async () => {
    await at(page, '#/service/shop/web')
    await page.getByRole('region', { name: 'Dependencies' }).getByRole('link', { name: '/shop/data/db' }).waitFor()
    const before = await web()
    await button('Edit').click()
    await page.getByRole('button', { name: '+ Add variable' }).click()
    await page.getByLabel('Name of variable 1').fill('MODE')
    await page.getByLabel('Value of MODE').fill('fast')
    await page.getByRole('region', { name: 'Review' }).getByRole('button', { name: /restart \d instances/ }).click()
    await until('the app is changed', async () => (await web()).env.MODE === 'fast')
    const after = await web(), ties = a => JSON.stringify([a.env.PASSWORD, a.secrets, a.dependencies])
    must(ties(before) === ties(after), `${ties(before)} became ${ties(after)}`)
    await page.getByRole('region', { name: 'Definition' }).waitFor()
    await page.getByRole('tab', { name: 'Summary' }).click()
    await page.getByRole('region', { name: 'Dependencies' }).getByRole('link', { name: '/shop/password' }).click()
    await page.getByRole('list', { name: 'Used by' }).getByText('variable PASSWORD').waitFor()
    await look(page, 'application-secret')
  })

  await step('a job is created, run, stopped and paused', async () => {
    await at(page, '#/new-job')
    const fields = { Name: '/shop/nightly', Command: 'echo "part $DCOS_ARRAY_INDEX"; [ $DCOS_ARRAY_INDEX -lt 3 ] || exec sleep 600', Array: '1-3%2', Schedule: '30 2 * * *', 'Time zone': 'Asia/Tokyo' }
    for (const [label, text] of Object.entries(fields)) await page.getByLabel(label, { exact: true }).fill(text)
    await button('Create').click()
    await page.getByRole('group', { name: 'Next runs' }).getByText('02:30 GMT+9').first().waitFor()
    await button('Run now').click()
    await confirm('Run', 'nightly')
    const run = page.getByRole('region', { name: /^Run / })
    await run.getByText('2 of 3 done, 1 running').waitFor()
    await run.getByRole('log').getByText(/part \d/).waitFor()
    await look(page, 'application-job')
    await nav(page, 'Tasks')
    await page.getByRole('button', { name: /^Open \/shop\/nightly\// }).click()
    await page.getByRole('link', { name: /^\/shop\/nightly\// }).click()
    await button('Stop').click()
    await confirm('Stop', 'stop')
    await run.locator('.state').getByText('failed').waitFor()
    await button('Pause').click()
    await confirm('Pause', 'nightly')
    await page.getByRole('group', { name: 'Next runs' }).waitFor({ state: 'detached' })
    await nav(page, 'Overview')
    await page.getByRole('link', { name: 'Open: The job /shop/nightly has failed' }).waitFor()
  })

  await step('a gang is suspended and resumed, and the queue tells who waits', async () => {
    const start = async (...flags) => (await dcos('run', '-d', '--mem', '32', ...flags, 'sleep', '600')).trim()
    const gang = await start('--array', '0-1', '--together', '--timeout', '10m')
    await at(page, `#/jobs?show=runs&sel=${gang}`)
    const run = page.getByRole('region', { name: /^Run / })
    await run.getByRole('table').getByText('running').nth(1).waitFor()
    await button('Suspend').click()
    await dialog.getByText('start from the beginning').first().waitFor()
    await confirm('Suspend and restart later', gang)
    await run.locator('.state').getByText('suspended').waitFor()
    await button('Resume').click()
    await confirm('Resume', gang)
    await run.getByRole('table').getByText('running').nth(1).waitFor()
    await look(page, 'application-gang')
    const large = await start('--nodes', '2')
    await button('Queue').click()
    await page.getByRole('row').filter({ hasText: large }).getByText('2 together').waitFor()
    await look(page, 'application-queue')
    for (const id of [gang, large]) await dcos('job', 'kill', id)
  })

  await step('a job is changed and removed, and a secret gets a generated value', async () => {
    await at(page, '#/job/shop/migrate?tab=definition')
    await page.getByLabel('Description').fill('moves columns')
    await button('Save').click()
    await head(page, '/shop/migrate').getByText('moves columns').waitFor()
    await page.getByRole('group', { name: 'Runs before' }).getByRole('link', { name: '/shop/web' }).waitFor()
    await button('Remove').click()
    await dialog.getByRole('textbox').fill('shop/migrate')
    await confirm('Remove', 'migrate')
    await at(page, '#/secrets?sel=%2Fshop%2Fpassword')
    await button('Set a new value').click()
    await confirm('Set', '/shop/web')
    await button('Restore version 1').waitFor()
  })

  await step('the palette finds groups, jobs and secrets', async () => {
    await page.keyboard.press('Control+k')
    for (const [words, kind] of [['shop/data', 'group'], ['nightly', 'job'], ['password', 'secret']]) {
      await dialog.getByRole('combobox').fill(words)
      await dialog.getByRole('option').filter({ hasText: kind }).first().waitFor()
    }
  })
  await done()

  await step('a reader is offered no change and no secrets', async () => {
    const { page, done } = await open('401')
    await enter(page, 'reader', '/apps=read')
    await nav(page, 'Jobs')
    await page.getByRole('button', { name: 'Open /shop/nightly' }).click()
    for (const address of ['#/job/shop/nightly', '#/group/shop']) {
      await at(page, address)
      await head(page, address.replace(/^#\/\w+/, '')).waitFor()
      must(await page.locator('.service-head').getByRole('button').count() === 0, `${address} has buttons`)
    }
    must(await page.getByRole('link', { name: 'Secrets' }).count() === 0, 'secrets are offered')
    await done()
  })
}
