// Users and join tokens.
import { call, get, post } from './http'
import type { JoinToken, TokenRowList, User, UserList } from './types'
import { quote } from './calls'

export const users = (signal?: AbortSignal) => get<UserList>('/dcos/v1/users?limit=5000', signal)
export const createUser = (id: string, password: string, grants: User['grants']) =>
  post<User>('/dcos/v1/users', { id, password, grants })
export const removeUser = (id: string) => call<unknown>('DELETE', `/dcos/v1/users/${encodeURIComponent(id)}`)
export const setPassword = (id: string, password: string) =>
  post<unknown>(`/dcos/v1/users/${encodeURIComponent(id)}/password`, { password })
export const changeOwnPassword = (present: string, password: string) =>
  post<unknown>('/dcos/v1/me/password', { present, password })

export const tokens = (signal?: AbortSignal) => get<TokenRowList>('/dcos/v1/tokens?limit=5000', signal)
export const createToken = (role: string, once: boolean) => post<JoinToken>('/dcos/v1/tokens', { role, once })
export const removeToken = (id: string) => call<unknown>('DELETE', `/dcos/v1/tokens/${encodeURIComponent(id)}`)

const granted = (grants: User['grants']) =>
  grants.map(g => ` --grant ${quote(`${g.path}=${g.actions.join(',')}`)}`).join('')

export const peopleCli = {
  create: (id: string, grants: User['grants']) => `dcos user create ${quote(id || 'NAME')}${granted(grants)}`,
  remove: (id: string) => `dcos user remove ${quote(id)}`,
  password: (id: string) => `dcos user passwd${id && ` ${quote(id)}`}`,
  token: (role: string, once: boolean) => `dcos token create ${role}${once ? ' --once' : ''}`,
  removeToken: (id: string) => `dcos token remove ${quote(id)}`,
}
