// Jobs, their schedules and their runs.
import type { Doc } from '../forms/document'
import { given, quote } from './calls'
import { call, get, post } from './http'
import type { DryRun, Run, RunList, Schedule, WaitingRunList } from './types'

const metronome = '/service/metronome'
const at = (id: string) => `${metronome}/v1/jobs/${encodeURIComponent(id)}`
const runAt = (id: string) => `/dcos/v1/runs/${encodeURIComponent(id)}`
const written = (s: Schedule) => ({ ...s, nextRunAt: undefined })

// definition reads a job with its schedules, without what the cluster adds.
export async function definition(id: string, signal?: AbortSignal): Promise<Doc> {
  const doc = await get<Doc & { schedules?: Schedule[] }>(`${at(id)}?embed=schedules`, signal)
  return JSON.parse(JSON.stringify({ ...doc, schedules: (doc.schedules ?? []).map(written) })) as Doc
}

// runs lists the newest runs of a job, or with "" of all jobs and of commands without one.
export const runs = (job: string, signal?: AbortSignal) =>
  get<RunList>(`/dcos/v1/runs?object=${encodeURIComponent(job)}&limit=200`, signal)
export const run = (id: string, signal?: AbortSignal) => get<Run>(runAt(id), signal)
// queue lists the runs with tasks that wait for a node, oldest first.
export const queue = (signal?: AbortSignal) => get<WaitingRunList>('/dcos/v1/queue?limit=200', signal)

// Each change takes the query of its request, so that the same function makes its dry run.
export const start = (job: string) => (query: string) => post<DryRun>(`/dcos/v1/runs?${query}`, { job })
export const stop = (id: string) => (query: string) => post<DryRun>(`${runAt(id)}/stop?${query}`, {})
export const suspend = (id: string, restart: boolean) => (query: string) =>
  post<DryRun>(`${runAt(id)}/suspend?restart=${restart}&${query}`, {})
export const resume = (id: string) => (query: string) => post<DryRun>(`${runAt(id)}/resume?${query}`, {})
export const remove = (id: string, stopRuns: boolean) => (query: string) =>
  call<DryRun>('DELETE', `${at(id)}?stopCurrentJobRuns=${stopRuns}&${query}`)
export const enable = (job: string, s: Schedule, enabled: boolean) => (query: string) =>
  call<DryRun>('PUT', `${at(job)}/schedules/${encodeURIComponent(s.id)}?${query}`, { ...written(s), enabled })

// save creates a job, or replaces the one with an id together with its schedules.
export const save = (id: string, doc: Doc) => (query: string) =>
  id
    ? call<DryRun>('PUT', `${metronome}/v0/scheduled-jobs/${encodeURIComponent(id)}?${query}`, doc)
    : post<DryRun>(`${metronome}/v1/jobs?${query}`, doc)

export const cli = {
  start: (job: string) => `dcos job run ${quote(job)}`,
  stop: (id: string) => `dcos job kill ${quote(id)}`,
  suspend: (id: string, restart: boolean) => `dcos job suspend ${quote(id)}${restart ? ' --restart' : ''}`,
  resume: (id: string) => `dcos job resume ${quote(id)}`,
  remove: (id: string, stopRuns: boolean) =>
    `dcos job remove ${quote(id)}${stopRuns ? ' --stop-current-job-runs' : ''}`,
  enable: (job: string, enabled: boolean) => `dcos job schedule ${enabled ? 'enable' : 'disable'} ${quote(job)}`,
  save: (id: string, doc: Doc) => given(`dcos job ${id ? 'update' : 'add'}`, doc),
}
