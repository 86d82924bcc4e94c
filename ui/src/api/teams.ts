// Teams, with their quotas and members.
import { call, get, post } from './http'
import type { Limit, TeamList } from './types'

const at = (name: string) => `/dcos/v1/teams/${encodeURIComponent(name)}`

export const list = (signal?: AbortSignal) => get<TeamList>('/dcos/v1/teams?limit=5000', signal)
export const create = (name: string, limit: Limit, members: string[]) =>
  post<unknown>('/dcos/v1/teams', { name, limit, members })
export const update = (name: string, limit: Limit | undefined, add: string[], remove: string[]) =>
  call<unknown>('PATCH', at(name), { limit, add, remove })
export const remove = (name: string) => call<unknown>('DELETE', at(name))
