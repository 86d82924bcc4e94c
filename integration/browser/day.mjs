// A day's work: a service crashes, its definition is mended, a node is drained, a package is installed, and somebody
// new may see the services.
import { head, live, row } from './frame.mjs'

const id = '/shop/api', complaint = 'cannot read /etc/shop.conf'

// day does the work with the given hands: see hands.mjs.
export async function day({ open, enter, add, look, dcos, must, until, step }, user, handsOf) {
  const { page, done } = await open('401 (Unauthorized)')
  const hands = await handsOf(page)
  const { go, press, fill } = hands
  const dialog = page.getByRole('dialog')
  const app = async () => JSON.parse(await dcos('marathon', 'app', 'show', id))
  const state = word => head(page, id).locator('.service-title').getByText(word, { exact: true }).waitFor()
  await add('app', { id, cmd: `echo ${complaint} >&2; sleep 1; exit 7` })
  await enter(page, user, '/=full')
  await live(page)

  await step('the overview says which app crashes, why, and what it wrote last', async () => {
    await page.getByRole('heading', { level: 1, name: `${id} is crashing.` }).waitFor()
    await press(page.getByRole('button', { name: `${id} is crashing` }))
    await page.getByRole('region', { name: 'Needs attention' }).getByText(complaint).waitFor()
    await press(page.getByRole('link', { name: `Log: ${id} is crashing` }))
    await page.getByRole('log').getByText(complaint).first().waitFor()
  })

  const review = page.getByRole('region', { name: 'Review' })
  await step('its definition is mended, and the change is watched until it is done', async () => {
    await press(page.getByRole('tab', { name: 'Configuration' }))
    await press(page.getByRole('button', { name: 'Edit', exact: true }))
    await fill(page.getByLabel('Command'), 'echo ready; exec sleep 100000')
    await press(review.getByRole('button', { name: /^Change/ }).and(page.locator(':enabled')))
    await page.getByRole('region', { name: 'Definition' }).waitFor()
    await state('running')
    await until('the change is done', async () => { const a = await app(); return (a.tasksRunning === 1 && a.deployments.length === 0) || JSON.stringify(a.deployments) })
  })

  await step('the earlier version comes back, and then the mended one', async () => {
    const versions = page.getByRole('navigation', { name: 'Versions' }).getByRole('button')
    for (const [i, want] of [[1, 'exit 7'], [1, 'exec sleep']]) {
      await press(versions.nth(i))
      await press(review.getByRole('button', { name: /^Return to this version/ }).and(page.locator(':enabled')))
      await until(`the definition with ${want}`, async () => (await app()).cmd.includes(want))
      await page.getByRole('region', { name: 'Definition' }).getByText(want).waitFor()
    }
    await state('running')
  })

  await step('a terminal runs a command in the app', async () => {
    await press(page.getByRole('tab', { name: 'Terminal' }))
    await page.getByRole('region', { name: /^Terminal in/ }).getByText('connected').waitFor()
    await press(page.getByRole('button', { name: 'Go to terminal' }))
    await page.keyboard.type('echo $((6 * 7)) is the answer\n')
    await page.locator('.xterm-rows').getByText('42 is the answer').waitFor()
    await page.keyboard.press('Control+F6')
    must(await page.getByRole('button', { name: 'Go to terminal' }).evaluate(b => b === document.activeElement), 'the focus cannot leave the terminal')
  })

  await step('a node is drained, its task moves, and the node returns', async () => {
    const tasks = async () => { const out = JSON.parse(await dcos('task', 'list', '--json')); return (out.items ?? out).filter(t => t.app === id && t.state === 'running') }
    const [{ node }] = await tasks()
    const nodes = JSON.parse(await dcos('node', 'list', '--json')), alone = (nodes.items ?? nodes).length === 1
    await go('Nodes')
    await press(row(page, node).getByRole('button'))
    await press(page.getByRole('button', { name: 'Drain', exact: true }))
    await dialog.getByText('Its tasks move to other nodes').waitFor()
    await dialog.getByText(alone ? /cannot move|no other node/i : /1 (task|instance)/).first().waitFor()
    await look(page, 'drain')
    await press(dialog.getByRole('button', { name: 'Drain', exact: true }))
    if (!alone) await until('the task runs on another node', async () => { const t = await tasks(); return (t.length === 1 && t[0].node !== node) || JSON.stringify(t) })
    await page.locator('.node-title').getByText(alone ? 'draining' : 'drained', { exact: true }).waitFor()
    await press(page.getByRole('button', { name: 'Reactivate' }))
    await press(dialog.getByRole('button', { name: 'Reactivate' }))
    await page.locator('.node-title').getByText('active', { exact: true }).waitFor()
  })

  await step('a package is installed', async () => {
    await go('Catalog')
    await press(page.getByRole('link', { name: /hello-world/ }).first())
    await press(page.getByRole('button', { name: 'Install hello-world', exact: true }).and(page.locator(':enabled')))
    await head(page, '/hello-world').getByText('1 of 1 instance running').waitFor()
  })

  await step('a new user sees the apps, and nothing else', async () => {
    const guest = `guest-of-${user}`
    await go('People')
    await press(page.getByRole('button', { name: 'New user' }))
    await fill(dialog.getByLabel('Name', { exact: true }), guest)
    await fill(dialog.getByLabel('New password', { exact: true }), 'correct horse battery')
    await press(dialog.getByRole('radio', { name: /^Custom/ }))
    await fill(dialog.getByRole('textbox', { name: 'Permissions' }), '/apps=read')
    await look(page, 'new-user')
    await press(dialog.getByRole('button', { name: 'Create' }))
    await page.getByRole('listitem').filter({ hasText: guest }).getByText('sees apps').waitFor()
    await press(page.getByRole('button', { name: 'Log out' }))
    await page.getByRole('heading', { name: 'Log in to the cluster' }).waitFor()
    await fill(page.getByLabel('User'), guest)
    await fill(page.getByLabel('Password'), 'correct horse battery')
    await press(page.getByRole('button', { name: 'Log in' }))
    await page.getByText('You see only part of this cluster').waitFor()
    const names = (await page.getByRole('navigation', { name: 'Main' }).getByRole('link').allTextContents()).join(' ')
    must(!/People/.test(names), `the navigation has ${names}`)
    await go('Apps')
    await press(row(page, id).getByRole('button'))
    for (const name of ['Restart', 'Remove', 'Scale']) must(await head(page, id).getByRole('button', { name, exact: true }).and(page.locator(':enabled')).count() === 0, `${name} can be used`)
  })
  await hands.noPointer?.()
  await done()
  for (const x of [id, '/hello-world']) await dcos('marathon', 'app', 'remove', x)
}
