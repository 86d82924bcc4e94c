// The figures, backups and volumes of services, and the disks of nodes.
import { path, quote } from './calls'
import { call, get } from './http'
import type {
  BackupPlace,
  BackupRules,
  BackupSeries,
  Disk,
  DryRun,
  Figures,
  Restore,
  Volume,
  VolumeMove,
} from './types'

export interface Settings {
  target: BackupPlace
  schedule: string
  keep: number
  rules?: BackupRules
}
export type Restoring = Record<'of' | 'name' | 'at' | 'as', string>

const list =
  <T>(what: string) =>
  async ({ signal }: { signal: AbortSignal }) =>
    (await get<{ items: T[] }>(`/dcos/v1/${what}?limit=5000`, signal)).items

export const figures = (id: string, signal: AbortSignal) => get<Figures>(`/dcos/v1/figures${path(id)}`, signal)
export const backups = list<BackupSeries>('backups')
export const restores = list<Restore>('restores')
export const volumes = list<Volume>('volumes')
export const moves = list<VolumeMove>('volume-moves')
export const disks = list<Disk>('disks')

// Changes take the query of their request, so that the same function makes their dry run.
export const change = (method: string, at: string, body?: unknown) => (query: string) =>
  call<DryRun>(method, `/dcos/v1/${at}?${query}`, body)
export const setBackups = (id: string, to: Settings) => change('PUT', `backups${path(id)}`, to)
export const backUp = (id: string) => change('POST', `backups${path(id)}`)
export const stopBackups = (id: string) => change('DELETE', `backups${path(id)}`)
export const tryBackup = (id: string) => change('POST', `backup-trials${path(id)}`)
export const restore = (r: Restoring) => change('POST', 'restores', r)
export const move = (id: string, to: string) => change('POST', `volumes/${encodeURIComponent(id)}/move`, { to })
export const cancelMove = (id: string) => change('DELETE', `volumes/${encodeURIComponent(id)}/move`)

export const flags = (all: Record<string, string | number | undefined>) =>
  Object.entries(all)
    .map(([name, value]) => (value ? ` --${name} ${quote(String(value))}` : ''))
    .join('')

const ruleFlags = (r: BackupRules = {}) =>
  flags({
    'keep-daily': r.keepDaily?.toString(),
    'keep-weekly': r.keepWeekly?.toString(),
    'keep-monthly': r.keepMonthly?.toString(),
    trials: r.trials,
  })

export const settingFlags = ({ target: t, schedule, keep, rules }: Settings) =>
  flags({ to: t.url, endpoint: t.endpoint, region: t.region, secret: t.secret, schedule, keep }) + ruleFlags(rules)

export const cli = {
  setBackups: (id: string, to: Settings) => `dcos backup set ${quote(id)}${settingFlags(to)}`,
  backUp: (id: string) => `dcos backup now ${quote(id)}`,
  tryBackup: (id: string) => `dcos backup try ${quote(id)}`,
  stopBackups: (id: string) => `dcos backup stop ${quote(id)}`,
  restore: (r: Restoring) =>
    `dcos backup restore ${quote(r.of)}${r.name && ` ${quote(r.name)}`}${flags({ as: r.as, at: r.at })}`,
  move: (id: string, to: string) => `dcos volume move ${quote(id)}${flags({ to })}`,
  cancelMove: (id: string) => `dcos volume move ${quote(id)} --cancel`,
}
