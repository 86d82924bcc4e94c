import { expect, test, vi } from 'vitest'
import { replacing } from './offer'

test('a cure replaces a deployment only if its question has said so', async () => {
  const q = { title: '', body: '', act: '', command: 'x', forced: 'x --force', run: vi.fn(() => Promise.resolve()) }
  expect(replacing(q, { id: '/a' })).toBe(q)
  expect(replacing(q, { id: '/a', deployment: 'd1' }).command).toBe('x --force')
  vi.stubGlobal('fetch', () => Promise.resolve(Response.json({ deployment: 'd1' })))
  for (const deployment of ['d1', 'earlier']) {
    await replacing(q, { id: '/a', deployment }).run(false)
    expect(q.run).toHaveBeenLastCalledWith(deployment === 'd1')
  }
  vi.unstubAllGlobals()
})
