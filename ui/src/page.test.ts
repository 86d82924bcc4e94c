import { expect, test } from 'vitest'
import { quote } from './api/calls'
import type { Node } from './api/types'
import { keepOrder, sorted } from './design/order'
import { ago, cpus, label, mib, mibOf, ports, shortTask } from './format'
import { reach, pageAt } from './reach'
import { covers } from './rights'
import { inUse } from './routes/in-use'
import { oneTimeToken, passAsked } from './session'

test('the login token is read only from a #/login link', () => {
  expect(oneTimeToken('#/login?token=a%2Bb.c')).toBe('a+b.c')
  expect(oneTimeToken('#/services?token=x')).toBe('')
  expect(oneTimeToken('')).toBe('')
})

test('a pass is asked for only by #/enter', () => {
  expect(passAsked('#/enter?challenge=c&url=https%3A%2F%2Fa.test%2F%3Fx%3D1%26y')).toEqual({
    url: 'https://a.test/?x=1&y',
    challenge: 'c',
  })
  expect(passAsked('#/enter')).toEqual({ url: '', challenge: '' })
  expect(passAsked('#/enterprise?url=x')).toBeUndefined()
})

test('held rows keep their order, new rows come last, removed rows disappear', () => {
  expect(keepOrder(['c', 'a', 'd'], x => x, ['a', 'b', 'c'])).toEqual(['a', 'c', 'd'])
})

test('sorting is stable by key in both directions', () => {
  const rows = [
    { k: 'b', v: 1 },
    { k: 'a', v: 1 },
    { k: 'c', v: 0 },
  ]
  expect(
    sorted(
      rows,
      r => r.v,
      false,
      r => r.k,
    ).map(r => r.k),
  ).toEqual(['c', 'a', 'b'])
  expect(
    sorted(
      rows,
      r => r.v,
      true,
      r => r.k,
    ).map(r => r.k),
  ).toEqual(['a', 'b', 'c'])
})

test('usage is relative to the resources of the machines, not to those that nodes offer', () => {
  const node = {
    total: { cpus: 2, mem: 512, disk: 90, gpus: 0 },
    usage: { cpus: 1, memBytes: 2 ** 29, memTotal: 2 ** 30, diskBytes: 100 * 2 ** 20, diskTotal: 200 * 2 ** 20 },
  } as Node
  expect(inUse([node, { ...node, state: 'lost' }])).toEqual({ CPU: 50, Memory: 50, Disk: 50 })
  expect(inUse([])).toEqual({})
})

test('a grant covers its path and everything below it', () => {
  const grants = [
    { path: '/apps', actions: ['read'] },
    { path: '/cluster', actions: ['full'] },
  ]
  expect([
    covers(grants, 'read', '/apps'),
    covers(grants, 'write', '/apps'),
    covers(grants, 'write', '/cluster/masters'),
    covers(grants, 'read', '/application'),
  ]).toEqual([true, false, true, false])
  expect(covers([{ path: '/', actions: ['full'] }], 'write', '/packages')).toBe(true)
})

test('the page and tasks on the same machine use different host names', () => {
  expect(reach('127.0.0.1:31080')).toBe('localhost:31080')
  expect(reach('10.0.0.5:31080')).toBe('10.0.0.5:31080')
  expect(pageAt(new URL('http://localhost:8443/#/login?token=x'))).toBe('http://127.0.0.1:8443/#/login?token=x')
  expect(pageAt(new URL('http://127.0.0.1:8443/'))).toBe('')
  expect(pageAt(new URL('https://localhost:8443/'))).toBe('')
})

test('commands are safe to paste', () => {
  expect(quote("it's")).toBe(`'it'\\''s'`)
  expect(quote('/prod/web')).toBe('/prod/web')
})

test('numbers, times and names are formatted for people', () => {
  expect([cpus(0.1), cpus(2), cpus(10), cpus(1.25), mib(0), mib(60), mib(1536), mib(3 << 20)]).toEqual([
    '0.1',
    '2',
    '10',
    '1.25',
    '0 MiB',
    '60 MiB',
    '1.5 GiB',
    '3 TiB',
  ])
  expect([mibOf(0, 25498), mibOf(65434, 93184), mibOf(512, 2048), mibOf(1, 2)]).toEqual([
    '0 MiB of 24.9 GiB',
    '63.9 of 91 GiB',
    '512 MiB of 2 GiB',
    '1 of 2 MiB',
  ])
  expect([ports('[31000-31002,31005]'), ports('')]).toEqual([4, 0])
  expect([ago(500), ago(59_000), ago(3_600_000)]).toEqual(['just now', '59 s ago', '1 h ago'])
  expect(shortTask('prod_db.instance-8dfc30b2-11af-8fbb-95b5-be2767642970._app.3')).toBe('8dfc30b2.3')
  expect(label('fixed_port')).toBe('Fixed port')
})
