import { expect, test, vi } from 'vitest'
import { replacing } from './offer'

test('a cure replaces a deployment only if its question has said so', async () => {
  const q = { title: '', body: '', act: '', command: 'x', forced: 'x --force', run: vi.fn(() => Promise.resolve()) }
  expect(replacing(q, undefined)).toBe(q)
  expect(replacing(q, 'd1').command).toBe('x --force')
  await replacing(q, 'd1').run(false)
  expect(q.run).toHaveBeenCalledWith(true)
})
