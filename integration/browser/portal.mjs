// An app below /service/NAME/: what it needs works, and what it tries against the user does not.
import { live } from './frame.mjs'

// serve runs in the task. /seen returns every request that it has had.
function serve() {
  const seen = []
  const note = q => seen.push(`${q.method} ${q.url} ${JSON.stringify(q.headers)}`)
  const files = {
    '/': ['text/html', `<!doctype html><html lang="en"><title>probe</title><link rel="stylesheet" href="/service/probe/look.css"><h1>Probe</h1><p id="module"></p>
      <script type="module" src="main.js"></script><form method="post" action="form"><input name="word" aria-label="Word"><button>Send</button></form>`],
    '/look.css': ['text/css', 'h1 { color: rgb(1, 2, 3) }'],
    '/main.js': ['text/javascript', 'document.getElementById("module").textContent = "the module ran"'],
    '/events': ['text/event-stream', 'data: an event\n\n'],
    // At the task's own port, on the host of the page, a request of its own would bring the cookie.
    '/direct': ['text/html', '<script>fetch("/again", { credentials: "include" }).finally(() => { document.title = "tried" })</script>'],
  }
  require('node:http').createServer(async (q, a) => {
    note(q)
    let body = ''
    for await (const part of q) body += part
    if (q.url === '/form') return a.writeHead(303, { Location: `/thanks?${body}` }).end()
    const [type, text] = files[q.url] ?? ['text/plain', q.url === '/seen' ? seen.join('\n') : `${q.method} ${q.url} ${body} ${q.headers.cookie}`]
    const grabs = q.url === '/' ? { 'Set-Cookie': ['session=s1', 'dcos-acs-auth-cookie=planted; Path=/'], 'Clear-Site-Data': '"cookies"', 'Service-Worker-Allowed': '/' } : {}
    a.writeHead(200, { 'Content-Type': type, ...grabs }).write(text)
    if (q.url !== '/events') a.end()
  }).on('upgrade', (q, socket) => {
    note(q)
    const accept = require('node:crypto').hash('sha1', `${q.headers['sec-websocket-key']}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`, 'base64')
    socket.on('error', () => {}).write(`HTTP/1.1 101 OK\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: ${accept}\r\n\r\n\x81\x05hello`, 'latin1')
  }).listen(process.env.PORT0)
}

// attempts runs in the app's frame, and returns the names of those that have worked.
async function attempts() {
  const all = {
    'read the page': () => parent.document.title,
    'set a cookie': () => { document.cookie = 'dcos-acs-auth-cookie=planted; path=/' },
    'use storage': () => localStorage.length,
    'register a worker': () => navigator.serviceWorker.register('main.js', { scope: '/' }),
    'read the API': async () => (await fetch('/dcos/v1/me', { credentials: 'include' })).json(),
    'lead the tab away': () => { top.location = '/#/people' },
    'open a stream': () => new Promise((ok, no) => Object.assign(new EventSource('/dcos/v1/stream', { withCredentials: true }), { onopen: ok, onerror(e) { e.target.close(); no() } })),
  }
  const worked = []
  for (const [name, f] of Object.entries(all)) await Promise.resolve().then(f).then(() => worked.push(name), () => {})
  // The answers to these cannot be read, so the story looks at their effects.
  const blind = { mode: 'no-cors', credentials: 'include' }
  await fetch('/dcos/v1/users', { ...blind, method: 'POST', body: '{"id":"planted","password":"correct horse battery"}' }).catch(() => {})
  await fetch('/acs/api/v1/auth/logout', blind).catch(() => {})
  return worked
}

export async function portal({ open, dcos, must, until, step, add, file, base, link }) {
  const { page } = await open()
  const context = page.context()
  const cookies = async () => (await context.cookies()).map(c => `${c.name}=${c.value}`).join('; ')
  await page.goto(link)
  await live(page)
  const login = await cookies(), token = login.split('=')[1]
  const asProgram = path => fetch(`${base}/service/probe${path}`, { headers: { Authorization: `token=${token}` } })
  const frame = page.frameLocator('iframe')
  const inFrame = (f, arg) => frame.locator('body').evaluate(new Function('_', 'arg', `return (${f})(arg)`), arg)
  const popup = async act => (await Promise.all([context.waitForEvent('page'), act()]))[0]

  await step('a program reaches the app with its token', async () => {
    const labels = { DCOS_SERVICE_NAME: 'probe', DCOS_SERVICE_PORT_INDEX: '0', DCOS_SERVICE_SCHEME: 'http' }
    await add('app', { id: '/probe', mem: 128, cpus: 0.5, cmd: `exec ${process.execPath} -e "$SOURCE"`, env: { SOURCE: `(${serve})()` }, labels, portDefinitions: [{ port: 0 }] })
    await until('the app answers', async () => { const text = await (await asProgram('/x/')).text(); return text.startsWith('GET /x/') || text })
    must((await fetch(`${base}/service/probe/`)).status === 401, 'the app is open without a login')
  })

  await step('its styles, scripts, requests, streams and sessions work in a browser', async () => {
    await page.goto(`${base}/service/probe`)
    await frame.getByText('the module ran').waitFor()
    if (process.env.SHOTS) await page.screenshot({ path: `${process.env.SHOTS}/portal.png` })
    const got = await inFrame(async () => [
      getComputedStyle(document.querySelector('h1')).color,
      await (await fetch('item', { method: 'PUT', headers: { 'Content-Type': 'application/json' }, body: '{}' })).text(),
      await new Promise((ok, no) => Object.assign(new EventSource('events'), { onmessage(e) { e.target.close(); ok(e.data) }, onerror: no })),
      await new Promise((ok, no) => Object.assign(new WebSocket(new URL('socket', location).href.replace('http', 'ws')), { onmessage: e => ok(e.data), onerror: no })),
    ].join(' | '))
    must(/^rgb\(1, 2, 3\) \| PUT \/item \{\} session=s1.* \| an event \| hello$/.test(got), got)
    await frame.getByLabel('Word').fill('kiwi')
    await frame.getByRole('button', { name: 'Send' }).click()
    await frame.getByText('GET /thanks?word=kiwi').waitFor()
  })

  await step('it cannot act as the page', async () => {
    await page.reload()
    await frame.getByText('the module ran').waitFor()
    const worked = await inFrame(attempts)
    must(worked.length === 0, `the app could ${worked.join(', ')}`)
    must(!(await dcos('user', 'list')).includes('planted'), 'the app has created a user')
  })

  await step('it cannot log the user in as somebody else', async () => {
    await dcos('user', 'create', 'mallory', '--password-file', file('password', 'correct horse battery='))
    const tab = await popup(() => inFrame(() => {
      document.body.insertAdjacentHTML('beforeend', `<form id="f" method="post" enctype="text/plain" target="_blank" action="/acs/api/v1/auth/login"><input name='{"uid":"mallory","password":"correct horse battery' value='"}'></form>`)
      document.getElementById('f').submit()
    }))
    await tab.getByText('"token"').waitFor() // the password was right
    await tab.close()
    must(await cookies() === login, `the cookies are ${(await cookies()).slice(0, 60)}`)
  })

  await step('it cannot fetch the cookie at its own port', async () => {
    const direct = `http://127.0.0.1:${JSON.parse(await dcos('task', 'list', '--json'))[0].ports[0]}/direct`
    const tab = await popup(() => inFrame(to => { window.open(to) }, direct))
    await until('the tab has tried', async () => await tab.title() === 'tried')
    await tab.close()
    await Promise.all([page.waitForEvent('console', m => m.text().includes('frame-src')), inFrame(to => { setTimeout(() => { location = to }) }, direct)])
    const seen = await (await asProgram('/seen')).text()
    must(seen.includes('GET /again') && seen.includes('GET /socket'), `the app has seen too little:\n${seen}`)
    must(!seen.includes(token) && !/"authorization"|\/visit\//.test(seen), `the app has seen the login:\n${seen.replaceAll(token, 'TOKEN')}`)
    must(await cookies() === login && context.serviceWorkers().length === 0, 'the app has changed the browser')
  })

  await step('a link from another site asks before it opens the app', async () => {
    await page.goto(`data:text/html,<a href="${base}/service/probe/">go</a>`)
    await page.getByRole('link').click()
    await page.getByRole('link', { name: 'open the app' }).waitFor()
    if (process.env.SHOTS) await page.screenshot({ path: `${process.env.SHOTS}/portal-login.png` })
    await page.getByRole('link', { name: 'open the app' }).click()
    await frame.getByText('the module ran').waitFor()
  })
}
