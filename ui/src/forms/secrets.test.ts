import { expect, test } from 'vitest'
import { plainVariables, secretVariables, setPlainVariables, setSecretVariables, sourcesOf } from './secrets'

const app = {
  dependencies: ['/shop/db'],
  env: { MODE: 'fast', DB: { secret: 'db' }, KEY: { secret: 'key' } },
  secrets: { db: { source: 'shop/db', onChange: 'restart' }, key: { source: '/shop/key' } },
  container: { volumes: [{ containerPath: 'key', secret: 'key' }] },
}

test('editing plain variables keeps those from secrets, and the other way round', () => {
  expect(plainVariables(app)).toEqual({ MODE: 'fast' })
  expect(setPlainVariables(app, {})).toEqual({ ...app, env: { DB: { secret: 'db' }, KEY: { secret: 'key' } } })
  expect(setPlainVariables(app, { DB: 'typed' }).env).toMatchObject({ DB: { secret: 'db' } })
  expect(setSecretVariables(app, secretVariables(app))).toEqual(app)
  expect(sourcesOf(app)).toEqual(['/shop/db', '/shop/key'])
})

test('a variable keeps its key and options when it gets another name or path', () => {
  expect(setSecretVariables(app, { PASSWORD: 'shop/db', KEY: '/shop/key' }).secrets).toEqual(app.secrets)
  expect(setSecretVariables(app, { DB: '/other', KEY: '/shop/key' }).secrets).toMatchObject({
    db: { source: '/other', onChange: 'restart' },
  })
})

test('a file keeps its secret when a variable that shared it changes or goes', () => {
  const changed = setSecretVariables(app, { KEY: '/other' })
  expect(changed.secrets).toEqual({ key: { source: '/shop/key' }, secret0: { source: '/other' } })
  expect(setSecretVariables(app, {})).toEqual({ ...app, env: { MODE: 'fast' }, secrets: { key: app.secrets.key } })
})
