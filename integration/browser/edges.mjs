// Routes, groups of edges and certificates are edited by clicks, and real requests show the effect.
import { execFileSync } from 'node:child_process'
import { get } from 'node:http'
import { join } from 'node:path'
import { at, head, live, nav } from './frame.mjs'

// serve runs in the tasks.
function serve() {
  require('node:http').createServer((q, a) => a.end(`shop ${q.headers['x-tier']}`)).listen(process.env.PORT0)
}

export async function edges({ open, look, dcos, must, until, step, add, enter, file, scratch, base, link }) {
  const { page, done } = await open('status of 4') // dry runs of what is not valid yet
  const dialog = page.getByRole('dialog')
  const tab = name => page.getByRole('tab', { name, exact: true }).click()
  const button = (name, where = page) => where.getByRole('button', { name, exact: true })
  const field = label => dialog.getByLabel(label, { exact: true })
  const fill = async fields => { for (const [label, text] of Object.entries(fields)) await field(label).fill(text) }
  const unfold = title => dialog.locator('summary', { hasText: title }).click()
  const finish = async act => {
    await button(act, dialog).click()
    await dialog.waitFor({ state: 'detached' })
  }
  const row = text => page.getByRole('row').filter({ hasText: text })
  const api = async path => (await page.request.get(`${base}/dcos/v1/${path}`)).json()
  const app = async () => JSON.parse(await dcos('marathon', 'app', 'show', '/shop/web'))
  const settled = () => until('no deployment is left', async () => JSON.parse(await dcos('marathon', 'deployment', 'list', '--json')).length === 0)
  // answers waits until the edge's answer, as "STATUS HEADERS BODY", matches.
  const answers = (host, want, more) => until(`${host} answers ${want}`, async () => {
    const { httpPort: port } = (await api('edges')).items.find(g => g.name === 'external')
    const got = await new Promise((resolve, reject) => get({ host: '127.0.0.1', port, headers: { host, accept: 'text/html' }, agent: false, ...more },
      async a => resolve(`${a.statusCode} ${JSON.stringify(a.headers)} ${await a.toArray()}`)).on('error', reject))
    return want.test(got) || got
  })
  const program = { cmd: `exec ${process.execPath} -e "$SOURCE"`, env: { SOURCE: `(${serve})()` } }
  await add('app', { id: '/shop/web', mem: 96, ...program, portDefinitions: [{ port: 0, name: 'http' }] })
  await add('pod', { id: '/blog', containers: [{ name: 'web', resources: { cpus: 0.1, mem: 32 }, exec: { command: { shell: 'exec sleep 600' } }, endpoints: [{ name: 'http', hostPort: 0 }] }] })
  await settled()
  const task = (await app()).tasks[0].id
  await page.goto(link)
  await live(page)

  await step('a route is added after its dry run', async () => {
    await nav(page, 'Traffic')
    await button('Add a route').click()
    await field('App or pod').selectOption('/shop/web')
    await fill({ Host: 'shop.localhost', 'Port of the app': 'htp' })
    await dialog.locator('.field-error', { hasText: 'there is no port with name "htp"' }).waitFor()
    must(await button('Add', dialog).isDisabled(), 'a refused route can be sent')
    await fill({ 'Port of the app': 'http' })
    await field('Compress answers').check()
    for (const title of ['Limits for each client', 'Headers', 'CORS', 'Error pages']) await unfold(title)
    await button('+ Add request header').click()
    await fill({ 'Requests a second': '500', 'Name of request header 1': 'X-Tier', 'Value of X-Tier': 'gold', Origins: 'https://a.test, https://b.test', 'HTML for maintenance': '<h1>Back soon</h1>' })
    await dialog.getByText('No instance restarts.').waitFor()
    await dialog.evaluate(d => d.scrollTo(0, 0))
    await look(page, 'route-add')
    must(!(await app()).routes?.length, 'the dry run has added the route')
    await finish('Add')
    await answers('shop.localhost', /^200 .* shop gold$/)
    for (const tag of ['Compress', 'CORS', 'Limits']) await row('shop.localhost').getByText(tag, { exact: true }).waitFor()
    await settled()
  })

  await step('maintenance is switched on; what the form lacks stays, and so do the changes of others', async () => {
    const routes = [{ ...(await app()).routes[0], timeoutSeconds: 77, balance: 'source' }]
    await page.request.patch(`${base}/service/marathon/v2/apps/shop/web`, { data: { routes }, headers: { origin: base }, failOnStatusCode: true })
    await settled()
    await at(page, '#/service/shop/web?tab=traffic')
    await head(page, '/shop/web').waitFor() // the last view stays until then, and has the same button
    await button('Change shop.localhost').click()
    await dialog.getByLabel('Maintenance: the edge').check()
    await page.request.patch(`${base}/service/marathon/v2/apps/shop/web`, { data: { routes: [...routes, { host: 'www.localhost', redirectTo: 'http://shop.localhost' }] }, headers: { origin: base }, failOnStatusCode: true })
    await dialog.getByText('www.localhost').first().waitFor({ state: 'attached' })
    await finish('Change')
    await answers('shop.localhost', /^503 .*Back soon/s)
    const [first, second] = (await app()).routes
    must(JSON.stringify({ ...first, maintenance: undefined }) === JSON.stringify({ ...first, ...routes[0], maintenance: undefined }) && first.timeoutSeconds === 77 && second, JSON.stringify([first, second]))
    await row('www.localhost').getByText('redirects to http://shop.localhost').waitFor()
    await row('Maintenance').waitFor()
    await look(page, 'route-list')
  })

  await step('a login is added, shows on the way of a request, and goes only after a confirmation', async () => {
    await button('Change shop.localhost').click()
    await dialog.getByLabel('Maintenance: the edge').uncheck()
    await unfold('Access')
    await field('Login').selectOption('users')
    await finish('Change')
    await answers('shop.localhost', /^302 .*#\/enter/)
    await row('shop.localhost').getByText('Login', { exact: true }).waitFor()
    await button('Check shop.localhost').click()
    for (const hop of ['Limits ok', 'CORS ok', 'Login ok', 'Request ok', 'Answer ok']) await dialog.getByText(hop).waitFor()
    await look(page, 'route-check')
    await finish('Close')
    await button('Change shop.localhost').click()
    await field('Login').selectOption('none')
    await dialog.getByText('Confirm that the login is to go.').waitFor()
    must(await button('Change', dialog).isDisabled(), 'the login can go without a confirmation')
    await look(page, 'route-open')
    await field('Let everybody reach the app').check()
    await finish('Change')
    await answers('shop.localhost', /^200 /)
  })

  await step('a raised rate takes its burst along, and passwords from a secret guard all but a public path', async () => {
    await dcos('secret', 'set', '/shop/passwords', '--file', file('passwords', 'ann:s3cret'))
    await button('Change shop.localhost').click()
    await unfold('Access')
    await field('Login').selectOption('basic')
    await fill({ Secret: '/shop/passwords', 'Public paths': '/health', 'Requests a second': '900' })
    await finish('Change')
    await answers('shop.localhost', /^401 .*Basic/)
    await answers('shop.localhost', /^200 /, { auth: 'ann:s3cret' })
    await answers('shop.localhost', /^200 /, { path: '/health' })
    const why = await dcos('why', 'http://shop.localhost')
    must(why.includes('900 requests a second, and 900 at once'), why)
  })

  await step('a route is removed, and a pod gets one and loses it', async () => {
    await button('Remove www.localhost').click()
    await dialog.getByText('No instance restarts.').waitFor()
    await look(page, 'route-remove')
    await finish('Remove')
    await answers('www.localhost', /^404 /)
    must((await app()).tasks[0].id === task, 'the task was replaced')
    await at(page, '#/service/blog?tab=traffic')
    await page.getByText('No routes.').waitFor()
    await button('Add a route').click()
    await unfold('Redirects and paths')
    await fill({ Host: 'blog.localhost', 'Redirect to': 'http://shop.localhost/blog' })
    await field('Status').selectOption('302')
    await finish('Add')
    await answers('blog.localhost', /^302 .*shop.localhost\/blog/)
    await button('Remove blog.localhost').click()
    await finish('Remove')
    await answers('blog.localhost', /^404 /)
  })

  await step('a group of edges is changed, added and removed', async () => {
    const group = async name => (await api('edges')).items.find(g => g.name === name)
    await at(page, '#/traffic?tab=edges')
    await button('Change external').click()
    await fill({ 'Login URL': 'dcos.localhost/x' })
    await dialog.getByText('The cluster would refuse this').waitFor()
    await fill({ 'Login URL': 'https://dcos.localhost', 'Trusted proxies': '10.0.8.0/24' })
    await dialog.getByText('dcos edge set external --trusted 10.0.8.0/24 --login-url https://dcos.localhost').waitFor()
    await dialog.getByText('trust the proxies in 10.0.8.0/24').waitFor()
    await look(page, 'edge-change')
    await finish('Change')
    await page.getByText('logins at https://dcos.localhost').waitFor()
    await button('Change external').click()
    await fill({ 'Trusted proxies': '' })
    await finish('Change')
    const { trusted, loginUrl, nodes } = await group('external')
    must(!trusted && loginUrl === 'https://dcos.localhost', `${trusted} ${loginUrl}`)

    await button('Add a group of edges').click()
    await fill({ Name: 'inner', Nodes: nodes[0].hostname, 'HTTP port': '18080' })
    await dialog.getByText('leaves the group external').waitFor()
    await finish('Add')
    must((await group('inner')).httpPort === 18080, 'the port is not set')
    await button('Remove inner').waitFor()
    await look(page, 'edge-list')
    await button('Remove inner').click()
    await dialog.getByText('remove the group of edges inner').waitFor()
    await finish('Remove')
    must(!await group('inner'), 'the group is still there')
  })

  await step('a certificate, ACME and a wildcard come and go', async () => {
    const [cert, key] = ['cert.pem', 'key.pem'].map(name => join(scratch, name))
    execFileSync('openssl', ['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-days', '90', '-subj', '/CN=shop.localhost',
      '-addext', 'subjectAltName=DNS:shop.localhost', '-addext', 'basicConstraints=CA:FALSE', '-out', cert, '-keyout', key], { stdio: 'ignore' })
    await tab('Certificates')
    await button('Upload a certificate').click()
    await field('Certificate').setInputFiles(cert)
    await dialog.getByText('The cluster would refuse this').waitFor()
    await field('Private key').setInputFiles(key)
    await dialog.getByText('show it for shop.localhost').waitFor()
    await look(page, 'certificate-upload')
    await finish('Upload')
    must((await api('routes')).items[0].certificateSource === 'uploaded', 'the route has another certificate')
    await button('Remove uploaded:shop.localhost').click()
    await dialog.getByRole('textbox').fill('uploaded:shop.localhost')
    await finish('Remove')
    await row('uploaded').waitFor({ state: 'detached' })

    await button('Set up ACME').click()
    await fill({ 'E-mail': 'ops@example.com', Directory: `${base.replace('http:', 'https:')}/directory` }) // no CA answers there
    await unfold('Private CA')
    await field('Root').setInputFiles(key)
    await field('I agree to the terms of the CA').check()
    await dialog.getByText('holds a private key').waitFor()
    await field('Root').setInputFiles(cert)
    await dialog.getByText('agree to the terms of the CA at https://127.0.0.1').waitFor()
    await look(page, 'certificate-acme')
    await finish('Save')
    const acme = await api('acme')
    must(acme.on && acme.privateRoot && acme.email === 'ops@example.com', JSON.stringify(acme))
    await button('Stop ACME').click()
    await finish('Stop')
    await button('Set up ACME').waitFor()

    await button('Add a wildcard').click()
    await fill({ Domain: 'apps.test' })
    await dialog.getByRole('list', { name: 'What happens' }).waitFor()
    await look(page, 'wildcard-add')
    await finish('Add')
    await row('_acme-challenge.apps.test').first().waitFor()
    await look(page, 'wildcard-list')
    await button('Add a wildcard').click()
    await fill({ Domain: '*.apps.test' })
    await dialog.getByText('has a wildcard already').waitFor()
    await finish('Cancel')
    await button('Change *.apps.test').click()
    await field('Validation').selectOption('program')
    await finish('Change')
    await row('A program on the masters').waitFor()
    await button('Remove *.apps.test').click()
    await finish('Remove')
    await page.getByText('With a wildcard, each new host').waitFor()
  })
  await done()

  await step('controls follow grants', async () => {
    const { page, done } = await open('401 (Unauthorized)', '403 (Forbidden)')
    await enter(page, 'blogger', '/apps=read', '/apps/blog=write', '/edges=read', '/certificates=read')
    await at(page, '#/traffic')
    await button('Check shop.localhost', page).waitFor()
    await button('Add a route', page).waitFor()
    const none = async () => must(await page.getByRole('button', { name: /^(Change|Remove|Renew|Upload|Set up|Add a group|Add a wildcard)/ }).count() === 0, `${page.url()} offers too much`)
    await none()
    for (const what of ['edges', 'certificates']) {
      await at(page, `#/traffic?tab=${what}`)
      await page.getByText(`Changing ${what} requires a grant`).waitFor()
      await page.getByRole('table').waitFor()
      await none()
    }
    await done()
  })
}
