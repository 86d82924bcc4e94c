import { expect, test } from 'vitest'
import { changes, checker, defaults, put, type Field } from './schema'

const schema: Field = {
  $schema: 'http://json-schema.org/draft-04/schema#',
  type: 'object',
  properties: {
    service: {
      type: 'object',
      required: ['name', 'instances'],
      properties: {
        name: { type: 'string', default: 'redis' },
        instances: { type: 'integer', default: 1, minimum: 0, maximum: 1000 },
        user: { type: 'string' },
      },
    },
    tags: { type: 'array', default: ['a'] },
  },
}

test('fields without a default are left out of the defaults', () => {
  expect(defaults(schema)).toEqual({ service: { name: 'redis', instances: 1 }, tags: ['a'] })
})

test('only changed options are sent', () => {
  const before = defaults(schema)
  expect(changes(before, before)).toEqual({})
  expect(changes(put(before, ['service', 'instances'], 3), before)).toEqual({ service: { instances: 3 } })
  expect(changes(put(put(before, ['service', 'instances'], 3), ['service', 'instances'], 1), before)).toEqual({})
  expect(changes(put(before, ['tags'], ['a', 'b']), before)).toEqual({ tags: ['a', 'b'] })
})

test('put does not modify the old options', () => {
  const before = defaults(schema)
  put(before, ['service', 'name'], 'x')
  expect(before).toEqual(defaults(schema))
})

test('errors are reported by field', () => {
  const check = checker(schema)
  expect(check(defaults(schema)).size).toBe(0)
  expect([...check(put(defaults(schema), ['service', 'instances'], -1)).keys()]).toContain('/service/instances')
  expect(check(put(defaults(schema), ['service', 'name'], undefined)).get('/service/name')).toBe(
    'This field is required.',
  )
  expect([...check(put(defaults(schema), ['service', 'instances'], 1.5)).keys()]).toContain('/service/instances')
})

test.each([
  'http://json-schema.org/schema#',
  'http://json-schema.org/draft-04/schema#',
  'http://json-schema.org/draft-06/schema#',
  'https://json-schema.org/draft/2020-12/schema',
])('options are checked with $schema %s, also in a part', $schema => {
  const part = { $schema: 'http://json-schema.org/draft-07/schema#', type: 'integer', minimum: 1 }
  const check = checker({ $schema, type: 'object', properties: { count: part } })
  expect(check({ count: 1 }).size).toBe(0)
  expect([...check({ count: 0 }).keys()]).toEqual(['/count'])
})
