// What an order costs as a whole, which no single row shows.
import { useQuery } from '@tanstack/react-query'
import { whatIf } from '../../api/efficiency'
import { groupOf } from '../../api/outlines'
import { routes } from '../../api/traffic'
import { Loaded } from '../../design/sheet'
import { Warnings } from '../../design/warnings'
import { count } from '../../format'
import { useTopic } from '../../live/live'
import { useOutlines } from '../../live/outlines'
import { useReadable } from '../../session'
import type { Order } from './order'

interface Props {
  ids: string[]
}

const most = 6
const few = (lines: string[]) =>
  lines.length > most ? [...lines.slice(0, most), `and ${lines.length - most} more`] : lines

export function Losses({ order: { kind, verb }, ids }: Props & { order: Order }) {
  const readable = useReadable()
  if (verb === 'Kill') return <OfTasks ids={ids} />
  if (verb === 'Drain') return readable('/apps', '/') && <OfNodes ids={ids} />
  return kind === 'app' && (verb === 'Stop' || verb === 'Remove') && <OfApps ids={ids} />
}

function OfApps({ ids }: Props) {
  const running = useTopic('services').reduce((n, s) => n + (ids.includes(s.id) ? s.running : 0), 0)
  const routed = useQuery({ queryKey: ['routes of all'], queryFn: ({ signal }) => routes('', signal) })
  const users = [...(useOutlines(groupOf(ids[0]!), []).query.data ?? [])].flatMap(([user, o]) => {
    const needed = ids.includes(user) ? [] : o.needs.filter(n => ids.some(id => `${id}/`.startsWith(`${n}/`)))
    return needed.length > 0 ? `${user} depends on ${needed.join(', ')}.` : []
  })
  return (
    <Loaded what="routes" query={routed}>
      {({ items }) => (
        <Warnings
          of={few([
            ...(running > 0 ? [`${count(running, 'running instance')} will stop.`] : []),
            ...items.filter(r => ids.includes(r.app)).map(r => `${r.address} will no longer reach ${r.app}.`),
            ...users,
          ])}
        />
      )}
    </Loaded>
  )
}

function OfTasks({ ids }: Props) {
  const rows = new Map(useTopic('services').map(s => [s.id, s])),
    chosen = new Set(ids),
    killed = new Map<string, number>()
  for (const t of useTopic('tasks')) {
    const owner = rows.get(t.app)?.service ?? t.app
    if (chosen.has(t.id) && t.state === 'running') killed.set(owner, (killed.get(owner) ?? 0) + 1)
  }
  const lines = [...killed].flatMap(([id, n]) => {
    const s = rows.get(id)
    if (s && n >= s.running) return `${id} will be down until a new instance starts.`
    return s && n > 1 ? `${id} loses ${n} of its ${s.running} running instances at once.` : []
  })
  return <Warnings of={few(lines)} />
}

// OfNodes asks about all nodes together: the dry run of each would count on the room of the others.
function OfNodes({ ids }: Props) {
  const answer = useQuery({
    queryKey: ['without', ids],
    queryFn: ({ signal }) => whatIf({ lose: ids, add: [], scale: [] }, signal),
    gcTime: 0,
  })
  return (
    <Loaded what="forecast" query={answer}>
      {({ apps }) => {
        const lines = apps
          .filter(a => a.waiting > a.waitingNow)
          .map(a => `No other node can take ${count(a.waiting - a.waitingNow, 'instance')} of ${a.app}.`)
        return lines.length > 0 ? (
          <Warnings of={few(lines)} />
        ) : (
          <p>The other nodes have room for the apps that move.</p>
        )
      }}
    </Loaded>
  )
}
