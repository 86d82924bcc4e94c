// What can be done with several rows of a list at once.
import type { JobStatus, Node, Service, Task } from '../../api/types'

export interface Targets {
  app: Service
  task: Task
  node: Node
  job: JobStatus
}
export type Kind = keyof Targets

export const verbs = {
  app: ['Restart', 'Start', 'Stop', 'Remove'],
  task: ['Kill'],
  node: ['Drain', 'Reactivate'],
  job: ['Run', 'Pause', 'Resume', 'Remove'],
} as const
export type Verb<K extends Kind> = (typeof verbs)[K][number]

// An Order holds its rows as they were when the user chose the verb.
export type Order = { [K in Kind]: { kind: K; verb: Verb<K>; rows: readonly Targets[K][] } }[Kind]
