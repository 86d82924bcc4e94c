// Roles, and the Mesos frameworks that work in them.
import { quote } from './calls'
import { call, get } from './http'
import type { DryRun, FrameworkList, FrameworkTaskList, RoleList, Why } from './types'

const at = (id: string) => `/dcos/v1/frameworks/${encodeURIComponent(id)}`

export const roles = (signal?: AbortSignal) => get<RoleList>('/dcos/v1/roles?limit=5000', signal)
export const frameworks = (signal?: AbortSignal) =>
  get<FrameworkList>('/dcos/v1/frameworks?limit=5000&sort=state', signal)
export const tasks = (id: string, signal?: AbortSignal) => get<FrameworkTaskList>(`${at(id)}/tasks?limit=200`, signal)
export const why = (id: string, signal?: AbortSignal) => get<Why>(`${at(id)}/why`, signal)

// teardown takes the query of its request, so that the same function makes its dry run.
export const teardown = (id: string) => (query: string) => call<DryRun>('DELETE', `${at(id)}?${query}`)

export const cli = { teardown: (id: string) => `dcos framework teardown ${quote(id)} --yes` }
