// Secrets. Values only ever go to the cluster: no answer has one.
import { path, quote } from './calls'
import { call, getAll } from './http'
import type { DryRun, Secret, SecretWrite } from './types'

const at = (id: string) => `/dcos/v1/secrets${path(id)}`

export const all = (signal?: AbortSignal) => getAll<Secret>('/dcos/v1/secrets', signal)

// Each change takes the query of its request, so that the same function makes its dry run.
export const write = (id: string, body: SecretWrite) => (query: string) =>
  call<DryRun>('PUT', `${at(id)}?${query}`, body)
export const remove = (id: string) => (query: string) => call<DryRun>('DELETE', `${at(id)}?${query}`)
export const restore = (id: string, version: number) => (query: string) =>
  call<DryRun>('POST', `${at(id)}?restore=${version}&${query}`)

export const cli = {
  set: (id: string) => `dcos secret set ${quote(id)}`,
  generate: (id: string, replace: boolean) => `dcos secret set ${quote(id)} --generate${replace ? ' --replace' : ''}`,
  remove: (id: string) => `dcos secret remove ${quote(id)}`,
  restore: (id: string, version: number) => `dcos secret restore ${quote(id)}${version ? ` --version ${version}` : ''}`,
}
