// Rolling reboots, scheduled snapshots and the backups of the cluster.
import { quote } from './calls'
import { change, settingFlags, type Settings } from './data'
import { get } from './http'
import type { ClusterBackups, Reboot, Recovery, RecoveryKey, SnapshotSchedule } from './types'

export const reboot = ({ signal }: { signal: AbortSignal }) => get<Reboot>('/dcos/v1/reboot', signal)
export const snapshots = ({ signal }: { signal: AbortSignal }) =>
  get<SnapshotSchedule>('/dcos/v1/snapshot/schedule', signal)

// No machines stand for all.
export const startReboot = (machines: string[], allowDowntime: boolean) => ({
  change: change('POST', 'reboot', { machines, all: machines.length === 0, allowDowntime }),
  command: `dcos node reboot ${machines.map(quote).join(' ') || '--all'}${allowDowntime ? ' --allow-downtime' : ''}`,
})
export const cancelReboot = { change: change('DELETE', 'reboot'), command: 'dcos node reboot --cancel' }

const schedule = 'dcos master snapshot schedule'
export const setSnapshots = (to: Settings) => ({
  change: change('PUT', 'snapshot/schedule', to),
  command: schedule + settingFlags(to),
})
export const snapshotNow = { change: change('PUT', 'snapshot/schedule', { now: true }), command: `${schedule} --now` }
export const stopSnapshots = { change: change('DELETE', 'snapshot/schedule'), command: `${schedule} --off` }

export const clusterBackups = ({ signal }: { signal: AbortSignal }) =>
  get<ClusterBackups>('/dcos/v1/cluster-backups', signal)
export const recovery = ({ signal }: { signal: AbortSignal }) => get<Recovery>('/dcos/v1/recovery', signal)
export const suggestKey = () => get<RecoveryKey>('/dcos/v1/recovery-key/suggestion')
export const setKey = (key: string) => ({
  change: change('PUT', 'recovery-key', { key }),
  command: 'dcos backup key new',
})
export const setClusterBackups = (to: Settings) => ({
  change: change('PUT', 'cluster-backups', to),
  command: `dcos backup cluster set${settingFlags(to)}`,
})
export const backUpCluster = { change: change('POST', 'cluster-backups'), command: 'dcos backup cluster now' }
export const stopClusterBackups = { change: change('DELETE', 'cluster-backups'), command: 'dcos backup cluster stop' }
