// Where a browser finds an app.
import type { RouteStatus } from '../../api/types'
import type { Doc } from '../../forms/document'
import { reach } from '../../reach'

// linkOf returns the address at which a browser can open a route, or "" if there is none.
export function linkOf(r: Pick<RouteStatus, 'url'>): string {
  const [, scheme, rest] = /^(https?:\/\/)([^*].*)$/.exec(r.url ?? '') ?? []
  return scheme && rest ? scheme + reach(rest) : ''
}

// portalOf returns the path at which the masters lead to an app, or "" if its labels do not ask for that.
export function portalOf(definition: Doc | undefined): string {
  const labels = (definition?.labels ?? {}) as Record<string, string | undefined>
  const parts = (labels.DCOS_SERVICE_NAME ?? '').split('/').filter(Boolean)
  const taken = ['marathon', 'metronome'].includes(parts[0] ?? '') || parts.some(p => p === '.' || p === '..')
  return parts.length === 0 || taken ? '' : `/service/${parts.map(encodeURIComponent).join('/')}/`
}

// overlayOf returns the network of the overlay that a definition names, or "".
export function overlayOf(definition: Doc | undefined): string {
  const networks = (definition?.networks ?? []) as { mode?: string; name?: string }[]
  const on = networks.find(n => n.mode === 'container')
  return on ? (on.name ?? 'dcos') : ''
}
