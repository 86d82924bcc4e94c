import { useMemo } from 'react'
import { useNavigate } from '@tanstack/react-router'
import type { Task } from '../../api/types'
import { Ago } from '../../design/ago'
import { Grid, type Column } from '../../design/grid'
import { useStateColumn } from '../../design/state'
import { cpus, mib, shortTask } from '../../format'
import { useDenied, useTopic } from '../../live/live'
import { Denied, None } from '../../design/feedback'
import { OwnerLink } from '../links'
import type { PanelProps } from './panel'

const keyOf = (t: Task) => t.id
const nameOf = (t: Task) => `${t.app} ${shortTask(t.id)}`

export function NodeTasks({ node: n }: PanelProps) {
  const all = useTopic('tasks')
  const denied = useDenied('tasks')
  const state = useStateColumn('task', '106px')
  const navigate = useNavigate()
  const tasks = useMemo(() => all.filter(t => t.node === n.id && !t.endedAt), [all, n.id])
  const columns = useMemo(
    (): Column<Task>[] => [
      state,
      {
        key: 'app',
        title: 'App',
        width: 'minmax(130px,1.6fr)',
        sort: t => t.app,
        cell: t => <OwnerLink of={t} />,
      },
      {
        key: 'id',
        title: 'Task',
        width: '116px',
        sort: t => t.id,
        cell: t => <code title={t.id}>{shortTask(t.id)}</code>,
        room: 480,
      },
      {
        key: 'cpu',
        title: 'CPU',
        width: '64px',
        sort: t => -t.need.cpus,
        cell: t => cpus(t.need.cpus),
        number: true,
        room: 560,
      },
      {
        key: 'mem',
        title: 'Memory',
        width: '84px',
        sort: t => -t.need.mem,
        cell: t => mib(t.need.mem),
        number: true,
        room: 560,
      },
      {
        key: 'since',
        title: 'Since',
        width: '110px',
        sort: t => -Date.parse(t.startedAt ?? t.createdAt),
        cell: t => <Ago at={t.startedAt ?? t.createdAt} />,
        room: 400,
      },
    ],
    [state],
  )
  if (denied) return <Denied what="tasks" why={denied} />
  if (tasks.length === 0) return <None>No tasks on this node.</None>
  return (
    <Grid
      label={`Tasks on ${n.hostname || n.id}`}
      rows={tasks}
      columns={columns}
      keyOf={keyOf}
      nameOf={nameOf}
      first={{ key: 'state' }}
      selected={undefined}
      open={id => void navigate({ to: '/tasks', search: { sel: id } })}
      empty={null}
    />
  )
}
