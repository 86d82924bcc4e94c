// Permissions in words, and the usual sets of them.
import type { User } from '../../api/types'

type Grants = User['grants']

export interface Preset {
  name: string
  text: string
  grants: Grants
}

const ofTraffic = ['/edges', '/certificates', '/networks']

export const presets: readonly Preset[] = [
  {
    name: 'Viewer',
    text: 'Sees everything but the users and their permissions, and changes nothing.',
    grants: ['/apps', '/packages', '/nodes', '/cluster', '/logs', '/files', ...ofTraffic, '/service'].map(path => ({
      path,
      actions: ['read'],
    })),
  },
  {
    name: 'Operator',
    text: 'Changes services, packages and nodes. Reads logs, and opens terminals in tasks.',
    grants: [
      { path: '/apps', actions: ['full'] },
      { path: '/packages', actions: ['full'] },
      { path: '/nodes', actions: ['read', 'write'] },
      { path: '/cluster', actions: ['read'] },
      { path: '/logs', actions: ['read'] },
      { path: '/files', actions: ['read'] },
      ...ofTraffic.map(path => ({ path, actions: ['read'] })),
      { path: '/service', actions: ['read', 'write'] },
    ],
  },
  {
    name: 'Administrator',
    text: 'May do everything, and give others permissions.',
    grants: [{ path: '/', actions: ['full'] }],
  },
]

const things: Record<string, string> = {
  '/': 'everything',
  '/apps': 'services',
  '/packages': 'packages',
  '/nodes': 'nodes',
  '/cluster': 'the cluster',
  '/logs': 'logs',
  '/files': 'files of tasks',
  '/users': 'users',
  '/tokens': 'join tokens',
  '/roles': 'quotas',
  '/edges': 'edges',
  '/certificates': 'certificates',
  '/networks': 'networks',
  '/service': 'apps behind the login',
}
const verbs: Record<string, string> = {
  read: 'sees',
  write: 'changes',
  exec: 'opens terminals in',
  full: 'may do everything with',
}

const list = (words: string[]) =>
  words.length < 2 ? words.join('') : `${words.slice(0, -1).join(', ')} and ${words.at(-1)!}`

// inWords returns what a user may do, as a sentence without its subject: "sees nodes and logs; changes services".
export function inWords(grants: Grants): string {
  if (grants.length === 0) return 'may log in, and nothing else'
  if (grants.some(g => g.path === '/' && g.actions.includes('full'))) return 'may do everything'
  const of = new Map<string, string[]>()
  for (const g of grants) {
    for (const action of g.actions.includes('full') ? ['full'] : g.actions)
      of.set(action, [...(of.get(action) ?? []), things[g.path] ?? g.path])
  }
  return ['full', 'write', 'exec', 'read']
    .flatMap(action => (of.has(action) ? [`${verbs[action]} ${list(of.get(action)!)}`] : []))
    .join('; ')
}

// parseGrants reads one permission per line, as in "/apps=read,write". It returns null if a line has another form.
export function parseGrants(text: string): Grants | null {
  const out: Grants = []
  for (const line of text
    .split('\n')
    .map(l => l.trim())
    .filter(Boolean)) {
    const found = /^(\/\S*)\s*=\s*((?:read|write|exec|full)(?:\s*,\s*(?:read|write|exec|full))*)$/.exec(line)
    if (!found) return null
    out.push({ path: found[1]!, actions: found[2]!.split(',').map(a => a.trim()) })
  }
  return out
}
