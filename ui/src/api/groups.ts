// Groups and their deployments.
import { path, quote } from './calls'
import { call, get, post } from './http'
import type { DryRun, GroupDeployment, GroupDeploymentList } from './types'

const marathon = '/service/marathon/v2'

// deployments lists the newest deployments of all groups, without their steps.
export const deployments = async (signal?: AbortSignal) =>
  (await get<GroupDeploymentList>('/dcos/v1/group-deployments?limit=500', signal)).items
export const deployment = (id: string, signal?: AbortSignal) =>
  get<GroupDeployment>(`/dcos/v1/group-deployments/${encodeURIComponent(id)}`, signal)

// Each change takes the query of its request, so that the same function makes its dry run.
export const scale = (id: string, factor: number) => (query: string) =>
  post<DryRun>(`/dcos/v1/groups/scale${path(id)}?${query}`, { factor })
export const rollBack = (id: string, version: string) => (query: string) =>
  post<DryRun>(`/dcos/v1/groups/rollback${path(id)}?${query}`, version ? { version } : {})
export const remove = (id: string) => (query: string) =>
  call<DryRun>('DELETE', `${marathon}/groups${path(id)}?${query}`)
export const cancel = (id: string) => (query: string) =>
  call<DryRun>('DELETE', `${marathon}/deployments/${encodeURIComponent(id)}?force=true&${query}`)

export const cli = {
  scale: (id: string, factor: number) => `dcos scale ${quote(id)} --by ${factor}`,
  rollBack: (id: string, version: string) => `dcos rollback ${quote(id)}${version && ` --to ${quote(version)}`}`,
  remove: (id: string) => `dcos marathon group remove ${quote(id)}`,
  cancel: (id: string) => `dcos marathon deployment stop ${quote(id)}`,
}
