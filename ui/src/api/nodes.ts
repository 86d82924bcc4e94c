// Requests about nodes, and the equivalent dcos commands.
import { quote } from './calls'
import { call, errorOf, get, post } from './http'
import type { DrainRequest, DryRun, JoinToken, Node, NodeImages, VolumeList } from './types'

// How a node is drained: after deadlineSeconds, unless it is 0, the remaining tasks are stopped.
export type Drain = Required<DrainRequest>

const at = (id: string) => `/dcos/v1/nodes/${encodeURIComponent(id)}`
const agent = (id: string) => `/system/v1/agent/${encodeURIComponent(id)}`

export const drain = (id: string, how: Drain) => post<unknown>(`${at(id)}/drain`, how)
export const tryDrain = (id: string, how: Drain, signal?: AbortSignal) =>
  post<DryRun>(`${at(id)}/drain?dryRun=1`, how, signal)
export const activate = (id: string) => post<unknown>(`${at(id)}/activate`, {})
export const remove = (id: string, gone: boolean) => call<unknown>('DELETE', `${at(id)}${gone ? '?gone=1' : ''}`)
export const tryRemove = (id: string, gone: boolean, signal?: AbortSignal) =>
  call<DryRun>('DELETE', `${at(id)}?dryRun=1${gone ? '&gone=1' : ''}`, undefined, signal)

export const volumes = (id: string, signal?: AbortSignal) =>
  get<VolumeList>(`/dcos/v1/volumes?limit=5000&filter=${encodeURIComponent(`node=${id}`)}`, signal)
export const images = (id: string, signal?: AbortSignal) => get<NodeImages>(`${agent(id)}/images`, signal)

// log returns the last lines of an agent's log that match an expression.
export async function log(id: string, lines: number, grep: string, signal: AbortSignal): Promise<string[]> {
  const query = new URLSearchParams({ cursor: 'END', skip: String(-lines), ...(grep && { grep }) })
  const res = await fetch(`${agent(id)}/logs/v2/component?${query.toString()}`, {
    signal,
    headers: { Accept: 'text/plain' },
    cache: 'no-store',
  })
  if (res.status === 204) return []
  if (!res.ok) throw await errorOf(res)
  return (await res.text()).split('\n').filter(Boolean)
}

export const joinToken = () => post<JoinToken>('/dcos/v1/tokens', { role: 'agent' })

const flags = (d: Drain) =>
  `${d.deadlineSeconds > 0 ? ` --deadline ${d.deadlineSeconds / 60}m` : ''}${d.why ? ` --why ${quote(d.why)}` : ''}`

export const cli = {
  drain: (n: Node, d: Drain) => `dcos node ${d.remove ? 'decommission' : 'drain'} ${quote(n.id)}${flags(d)}`,
  activate: (n: Node) => (n.drain ? `dcos node drain ${quote(n.id)} --undo` : `dcos node reactivate ${quote(n.id)}`),
  remove: (n: Node, gone: boolean) => `dcos node remove ${quote(n.id)}${gone ? ' --gone' : ''}`,
  log: (id: string, grep: string) => `dcos node log ${quote(id)} --follow${grep ? ` --grep ${quote(grep)}` : ''}`,
  token: 'dcos token create agent',
  images: (id: string) => `dcos node images ${quote(id)}`,
}
