import { createElement } from 'react'
import { renderToStaticMarkup } from 'react-dom/server'
import { expect, test } from 'vitest'
import { Outcome } from './dialog'

test('a request that waits for its answer does not count as not sent', () => {
  const steps = ['/a', '/b', '/c'].map(id => ({ id, name: id, effect: '' }))
  const shown = (busy: boolean) =>
    renderToStaticMarkup(createElement(Outcome, { steps, results: new Map([['/a', '']]), busy }))
  expect(shown(true)).toContain('1 accepted, 0 failed, 1 waiting for an answer, 1 not sent.')
  expect(shown(false)).toContain('1 accepted, 0 failed, 2 not sent.')
})
