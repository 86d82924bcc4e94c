import { expect, test } from 'vitest'
import type { GroupDeployment, Service } from '../api/types'
import { branchesOf, groupsOf, unfolded } from './branches'

const service = (id: string, status: string, instances: number, cpus: number, more = {}) =>
  ({
    id,
    status,
    instances,
    running: status === 'running' ? instances : 0,
    need: { cpus, mem: 100 * cpus },
    ...more,
  }) as Service
const rank = (word: string) => ['failed', 'crashing', 'deploying', 'running'].indexOf(word)
const all = [
  service('/shop/web', 'running', 3, 1),
  service('/shop/data/db', 'running', 2, 0, { kind: 'service' }),
  service('/shop/data/db/node-0', 'running', 1, 2, { service: '/shop/data/db' }),
  service('/shop/data/db/node-1', 'running', 1, 2, { service: '/shop/data/db' }),
  service('/shop/data/cache', 'crashing', 1, 1),
  service('/shopping', 'running', 1, 1),
]
const services = all.filter(s => !s.service)
const keys = (rows: { key: string }[]) => rows.map(b => b.key)

test('a group has the totals and the worst state of all that is below it', () => {
  const rows = branchesOf('/', services, all, [], rank)
  expect(rows.find(b => b.key === '/shop/')).toEqual({
    ...{ key: '/shop/', parent: '/', depth: 0, word: 'crashing' },
    ...{ services: 3, running: 5, instances: 6, cpus: 8, mem: 800 },
  })
  expect(rows.find(b => b.key === '/shop/data/db')).toMatchObject({ depth: 2, cpus: 4, word: 'running' })
})

test('members follow their group in the order of the table, unless it is folded', () => {
  const rows = branchesOf('/', services, all, [], rank).sort((a, b) => b.cpus - a.cpus)
  const whole = ['/shop/', '/shop/data/', '/shop/data/db', '/shop/data/cache', '/shop/web', '/shopping']
  expect(keys(unfolded('/', rows, new Set()))).toEqual(whole)
  expect(keys(unfolded('/', rows, new Set(['/shop/data/'])))).toEqual([
    '/shop/',
    '/shop/data/',
    '/shop/web',
    '/shopping',
  ])
})

test('the tree of a group has nothing from outside, and a deployment shows a group that is still empty', () => {
  const deployments = ['/', '/shop', '/shop/new', '/other'].map(
    group => ({ group, state: 'running' }) as GroupDeployment,
  )
  const rows = branchesOf('/shop/', services, all, deployments, rank)
  expect(keys(rows.filter(b => b.depth === 0))).toEqual(['/shop/web', '/shop/data/', '/shop/new/'])
  expect(keys(branchesOf('/', [], [], deployments.slice(0, 1), rank))).toEqual([])
  expect(groupsOf(['/a/b/c', '/a/d', '/e'])).toEqual(['/a/b', '/a'])
})
