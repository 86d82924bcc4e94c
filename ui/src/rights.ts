import type { User } from './api/types'

const segments = (path: string) => path.split('/').filter(Boolean)

// covers reports whether grants allow an action on a path, by the same rule as the cluster: a grant
// covers its path and everything below it.
export function covers(grants: User['grants'], action: string, path: string): boolean {
  const want = segments(path)
  return grants.some(
    g => (g.actions.includes(action) || g.actions.includes('full')) && segments(g.path).every((s, i) => s === want[i]),
  )
}

// coversSome reports whether grants allow an action on a path or on anything below it.
export function coversSome(grants: User['grants'], action: string, path: string): boolean {
  return covers(grants, action, path) || grants.some(g => g.path.startsWith(`${path}/`) && covers([g], action, g.path))
}

// These paths have groups, or roles, below them. The cluster shows a user the part that is granted.
const divided = ['/apps', '/logs', '/files', '/packages', '/service', '/secrets', '/roles']

// allows reports whether grants allow an action on an id, where "/" stands for all. Without an id, a grant on
// any part of the path is enough.
export function allows(grants: User['grants'], action: string, path: string, id = ''): boolean {
  return !id && divided.includes(path) ? coversSome(grants, action, path) : covers(grants, action, path + id)
}
