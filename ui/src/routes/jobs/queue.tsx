// The runs that wait for a node, and when they are expected to get one.
import { useQuery } from '@tanstack/react-query'
import * as jobs from '../../api/jobs'
import type { WaitingRun } from '../../api/types'
import { Ago } from '../../design/ago'
import { None } from '../../design/feedback'
import { Loaded, Table } from '../../design/sheet'
import { State } from '../../design/state'
import { useAddress } from '../list'
import { Details, Origin } from './runs'

const every = 3000 // ms

export function Queue() {
  const queue = useQuery({
    queryKey: ['jobs', 'runs', 'queue'],
    queryFn: ({ signal }) => jobs.queue(signal),
    refetchInterval: every,
  })
  const [{ sel }, go] = useAddress()
  return (
    <div className="members">
      {sel && <Details key={sel} id={sel} />}
      <Loaded what="queue" query={queue}>
        {({ items, total }) =>
          items.length === 0 ? (
            <None>No runs are waiting.</None>
          ) : (
            <Table
              label="waiting runs"
              rows={items}
              total={total}
              keyOf={r => r.id}
              fields={[
                { title: 'State', cell: r => <State of="run" word={r.state} /> },
                {
                  title: 'Run',
                  cell: r => (
                    <button
                      type="button"
                      className="plain"
                      aria-pressed={r.id === sel}
                      onClick={() => go({ sel: r.id, task: '' })}
                    >
                      <code>{r.id}</code>
                    </button>
                  ),
                },
                { title: 'Job', cell: r => <Origin of={r} /> },
                { title: 'Role', cell: r => r.role },
                { title: 'Priority', cell: r => r.priority },
                { title: 'Tasks', cell: r => r.waiting.toLocaleString('en') + (r.array?.together ? ' together' : '') },
                { title: 'Created', cell: r => <Ago at={r.createdAt} /> },
                { title: 'Expected start', cell: r => <Start of={r} /> },
              ]}
            />
          )
        }
      </Loaded>
    </div>
  )
}

function Start({ of: r }: { of: WaitingRun }) {
  return (
    <>
      {r.expectedStart ? <Ago at={r.expectedStart} ahead /> : <span className="muted">unknown</span>}
      {r.kept && <b title="Later runs start first only if they do not delay it."> · room is kept</b>}
    </>
  )
}
