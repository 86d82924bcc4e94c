// The logs of a service: those of all instances as one, or that of one instance.
import { useMemo } from 'react'
import { mostLogs, type LogQuery } from '../../api/logs'
import { count, shortTask } from '../../format'
import { useAddress } from '../list'
import { LogView } from '../logs/view'
import { newestFirst, Options, partsOf, useTasksOf } from './pick'
import type { PanelProps } from './panel'

export function ServiceLogs({ service: s }: PanelProps) {
  const tasks = useTasksOf(s.id)
  const [{ task = '', q, show, since }, go] = useAddress()
  const placed = useMemo(() => tasks.filter(t => t.node).sort(newestFirst), [tasks])
  const live = placed.filter(t => !t.endedAt)
  const logs = placed.flatMap(partsOf),
    liveLogs = live.flatMap(partsOf)
  const files = show === 'stdout' || show === 'stderr' ? 1 : 2
  const many = liveLogs.length * files > mostLogs
  const of: Pick<LogQuery, 'app' | 'tasks' | 'ended'> = task
    ? { tasks: [task] }
    : many
      ? { tasks: liveLogs.slice(0, mostLogs / files) }
      : { app: s.id, ended: logs.length * files <= mostLogs }
  const one = placed.find(t => t.id === task || partsOf(t).includes(task))
  const several = one?.id === task && one.containers ? partsOf(one) : [] // the containers of a pod's instance
  return (
    <LogView
      of={of}
      id={task || `${s.id} ${many}`}
      name={task ? shortTask(task) : s.id}
      tasks={task ? several : logs}
      over={task ? Boolean(one?.endedAt) : false}
      choice={{ ...(q && { q }), ...(show && { show }), ...(since && { since }) }}
      choose={go}
    >
      <select aria-label="Instance" value={task} onChange={e => go({ task: e.target.value })}>
        <option value="">
          {many ? `Newest ${mostLogs / files} of ${count(liveLogs.length, 'instance')}` : 'All instances'}
        </option>
        {task && !logs.includes(task) && <option value={task}>{shortTask(task)}</option>}
        <Options title="Running" tasks={live} />
        <Options title="Ended" tasks={placed.filter(t => t.endedAt)} />
      </select>
    </LogView>
  )
}
