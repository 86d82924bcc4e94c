import { expect, test } from 'vitest'
import { duration, perSecond, share } from '../../format'
import { linkOf, overlayOf, portalOf } from './addresses'

test('only what a browser can open is a link, and never at the host of a local page', () => {
  const urls = [
    'https://shop.example.com/cart',
    'http://127.0.0.1:10000',
    'https://*.example.com',
    'tcp://10.0.0.1:5432',
    '',
  ]
  expect(urls.map(url => linkOf({ url }))).toEqual([
    'https://shop.example.com/cart',
    'http://localhost:10000',
    '',
    '',
    '',
  ])
})

test('a label leads below /service/ and nowhere else', () => {
  const names = ['/team/queue/', 'a?b', '../acs', 'marathon', '']
  expect(names.map(name => portalOf({ labels: { DCOS_SERVICE_NAME: name } }))).toEqual([
    '/service/team/queue/',
    '/service/a%3Fb/',
    '',
    '',
    '',
  ])
})

test('a bridge is not the overlay', () => {
  expect(overlayOf({ networks: [{ mode: 'container/bridge' }] })).toBe('')
  expect(overlayOf({ networks: [{ mode: 'container', name: 'shop' }] })).toBe('shop')
})

test('rates, shares and latencies keep the digits that matter', () => {
  expect([0, 0.067, 12.53, 1234.5].map(perSecond)).toEqual(['0/s', '0.067/s', '12.5/s', '1,235/s'])
  expect([0.00042, 0.0123, 0.25, 2.5].map(duration)).toEqual(['0.42 ms', '12.3 ms', '250 ms', '2.5 s'])
  expect([share(1, 3), share(1, 100_000), share(5, 5)]).toEqual(['33%', '< 0.1%', '100%'])
})
