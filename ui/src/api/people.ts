// Users and join tokens.
import { call, get, post } from './http'
import type {
  AccessToken,
  AccessTokenList,
  SignOnStatus,
  UserGroupList,
  JoinToken,
  TokenRowList,
  User,
  UserList,
} from './types'
import { quote } from './calls'

export const users = (signal?: AbortSignal) => get<UserList>('/dcos/v1/users?limit=5000', signal)
// createUser creates a service account if there is no password.
export const createUser = (id: string, password: string, grants: User['grants']) =>
  post<User>('/dcos/v1/users', { id, grants, ...(password ? { password } : { kind: 'service' }) })
export const removeUser = (id: string) => call<unknown>('DELETE', `/dcos/v1/users/${encodeURIComponent(id)}`)
export const setPassword = (id: string, password: string) =>
  post<unknown>(`/dcos/v1/users/${encodeURIComponent(id)}/password`, { password })
export const changeOwnPassword = (present: string, password: string) =>
  post<unknown>('/dcos/v1/me/password', { present, password })

type Grants = User['grants']
interface Edits {
  grant: Grants
  revoke: Grants
  add?: string[]
  remove?: string[]
  link?: string[]
  unlink?: string[]
}

export const changeUser = (id: string, edits: Edits) =>
  call<unknown>('PATCH', `/dcos/v1/users/${encodeURIComponent(id)}`, edits)
export const userGroups = (signal?: AbortSignal) => get<UserGroupList>('/dcos/v1/user-groups?limit=5000', signal)
export const saveGroup = (name: string, edits: Edits, fresh: boolean) =>
  call<unknown>(fresh ? 'POST' : 'PATCH', `/dcos/v1/user-groups/${encodeURIComponent(name)}`, edits)
export const removeGroup = (name: string) => call<unknown>('DELETE', `/dcos/v1/user-groups/${encodeURIComponent(name)}`)
export const signOn = (signal?: AbortSignal) => get<SignOnStatus>('/dcos/v1/sso', signal)

export const accessTokens = (signal?: AbortSignal) =>
  get<AccessTokenList>('/dcos/v1/access-tokens?limit=5000&sort=user', signal)
export const createAccessToken = (name: string, user: string, scope: Grants, days: number) =>
  post<AccessToken>('/dcos/v1/access-tokens', { name, user, scope, lifetimeSeconds: days * 86400 })
export const revokeAccessToken = (id: string) =>
  call<unknown>('DELETE', `/dcos/v1/access-tokens/${encodeURIComponent(id)}`)

export const tokens = (signal?: AbortSignal) => get<TokenRowList>('/dcos/v1/tokens?limit=5000', signal)
export const createToken = (role: string, once: boolean) => post<JoinToken>('/dcos/v1/tokens', { role, once })
export const removeToken = (id: string) => call<unknown>('DELETE', `/dcos/v1/tokens/${encodeURIComponent(id)}`)

export const written = (grants: Grants) => grants.map(g => `${g.path}=${g.actions.join(',')}`)
const flags = (flag: string, values: string[] = []) => values.map(v => ` --${flag} ${quote(v)}`).join('')
const granted = (grants: Grants) => flags('grant', written(grants))

function editCli(of: string, name: string, e: Edits, fresh = false) {
  if (fresh)
    return `dcos ${of} create ${quote(name)}${granted(e.grant)}${flags('member', e.add)}${flags('link', e.link)}`
  const verbs = {
    grant: written(e.grant),
    revoke: written(e.revoke),
    add: e.add,
    drop: e.remove,
    link: e.link,
    unlink: e.unlink,
  }
  const commands = Object.entries(verbs).flatMap(([verb, args]) =>
    args?.length ? [`dcos ${of} ${verb} ${[name, ...args].map(a => quote(a)).join(' ')}`] : [],
  )
  return commands.join(' && ') || `dcos ${of} list`
}

export const peopleCli = {
  create: (id: string, grants: User['grants']) => `dcos user create ${quote(id || 'NAME')}${granted(grants)}`,
  remove: (id: string) => `dcos user remove ${quote(id)}`,
  edit: editCli,
  removeGroup: (name: string) => `dcos user group remove ${quote(name)}`,
  access: (name: string, user: string, scope: Grants, days: string) =>
    `dcos auth token create ${quote(name || 'NAME')} --user ${quote(user)}${flags('scope', written(scope))} --lifetime ${quote(`${days}d`)}`,
  revokeAccess: (id: string) => `dcos auth token revoke ${quote(id)}`,
  password: (id: string) => `dcos user passwd${id && ` ${quote(id)}`}`,
  token: (role: string, once: boolean) => `dcos token create ${role}${once ? ' --once' : ''}`,
  removeToken: (id: string) => `dcos token remove ${quote(id)}`,
}
