// The pools: their machines, why each is there, and what they cost.
import { useState, type ReactNode } from 'react'
import { useQuery, useQueryClient } from '@tanstack/react-query'
import { often } from '../../api/efficiency'
import * as pools from '../../api/pools'
import type { Pool, PoolMachine, Severity, Spending } from '../../api/types'
import { Ago } from '../../design/ago'
import { Confirm } from '../../design/confirm'
import { Empty, Refusal } from '../../design/feedback'
import { foreseen, type Change } from '../../design/foreseen'
import { Bar } from '../../design/meter'
import { dash, Loaded, Mark, Sentence, Table } from '../../design/sheet'
import { count, humane, until } from '../../format'
import { useRefusal } from '../../session'
import { NodeLink } from '../links'
import { Bills } from './bill'
import { figure, money } from './money'
import { FileDialog, LimitDialog } from './pool-dialogs'

// The states in which a pool or a machine stays. In all others it is on its way to one of these.
const severities: Record<string, Severity> = {
  idle: 'idle',
  steady: 'ok',
  running: 'ok',
  limited: 'warn',
  failing: 'bad',
  returned: 'idle',
}

// Acts makes the buttons that change pools. Each opens a dialog.
interface Acts {
  open: (text: string, label: string, dialog: (close: () => void) => ReactNode) => ReactNode
  ask: (text: string, title: string, command: string, change: Change) => ReactNode
}

export function Pools() {
  const [dialog, show] = useState<ReactNode>(null)
  const refused = useRefusal('Changing pools', 'write', '/')
  const noBills = useRefusal('Seeing bills', 'read', '/apps', '/')
  const cache = useQueryClient()
  const list = useQuery({
    queryKey: ['pools', 'list'],
    queryFn: ({ signal }) => Promise.all([pools.all(signal), pools.spending(signal)]),
    refetchInterval: often,
  })
  const close = () => {
    show(null)
    void cache.invalidateQueries({ queryKey: ['pools'] })
  }
  const acts: Acts = {
    open: (text, label, make) => (
      <button
        type="button"
        aria-label={label}
        disabled={refused !== ''}
        aria-describedby={refused ? 'pooling' : undefined}
        onClick={() => show(make(close))}
      >
        {text}
      </button>
    ),
    ask: (act, title, command, change) =>
      acts.open(act, title, close => (
        <Confirm close={close} question={foreseen({ title, act, command, danger: true }, change, close)} />
      )),
  }
  return (
    <Loaded what="pools" query={list}>
      {([all, spending]) => (
        <>
          <div className="use-head">
            <span>
              Your own machines are used first. Pools rent more when work is waiting, and return them afterwards.
            </span>
            <span className="grow" />
            {all.length > 0 &&
              acts.open('Set limits', 'Set limits for all pools', close => (
                <LimitDialog pool="" of={spending} close={close} />
              ))}
            {acts.open('Add pools', 'Add pools', close => (
              <FileDialog pool="" close={close} />
            ))}
          </div>
          <Refusal id="pooling" why={refused} />
          {all.length === 0 ? (
            <Empty title="No pools yet" command={pools.cli.add()}>
              A pool gets its machines from AWS, Azure, OpenStack or a program of your own.
            </Empty>
          ) : (
            <Totals of={spending} machines={all.flatMap(p => p.machines)} />
          )}
          {[...all]
            .sort((a, b) => a.order - b.order)
            .map(p => (
              <PoolCard key={p.name} pool={p} acts={acts} />
            ))}
          {!noBills && <Bills />}
          {dialog}
        </>
      )}
    </Loaded>
  )
}

const within = (limit: number | undefined, of: Spending) =>
  limit ? `at most ${figure(limit)} ${of.currency}` : 'no limit'

function Totals({ of: s, machines }: { of: Spending; machines: readonly PoolMachine[] }) {
  const running = machines.filter(m => m.state === 'running').length
  const amounts = [
    { title: 'Current cost per hour', cost: s.perHour, limit: s.limit.hour },
    { title: `So far in ${s.month}`, cost: s.spent, limit: s.limit.month },
  ]
  return (
    <div className="report-totals">
      <section className="card" aria-label="Rented machines">
        <span className="muted">Rented machines</span>
        <b>{machines.length.toLocaleString('en')}</b>
        <span className="muted small">{running.toLocaleString('en')} running</span>
      </section>
      {amounts.map(({ title, cost, limit }) => (
        <section key={title} className="card" aria-label={title}>
          <span className="muted">{title}</span>
          <b>{money(cost, s)}</b>
          {limit ? <Bar part={cost} whole={limit} /> : null}
          <span className="muted small">All pools together: {within(limit, s)}</span>
        </section>
      ))}
    </div>
  )
}

function PoolCard({ pool: p, acts }: { pool: Pool; acts: Acts }) {
  const s = p.spending
  const facts = [
    [p.provider, p.spot && 'spot', p.region].filter(Boolean).join(', '),
    `order ${p.order}`,
    `${p.min} to ${count(p.max, 'machine')}`,
    `${money(s.perHour, s)} an hour (${within(s.limit.hour, s)})`,
    `${money(s.spent, s)} this month (${within(s.limit.month, s)})`,
  ]
  return (
    <section className="card pool" aria-label={`Pool ${p.name}`}>
      <div className="use-head">
        <h2>{p.name}</h2>
        <Mark severity={severities[p.state] ?? 'working'}>{p.state}</Mark>
        <span className="grow" />
        {acts.open('Edit', `Edit ${p.name}`, close => (
          <FileDialog pool={p.name} close={close} />
        ))}
        {acts.open('Set limits', `Set limits for ${p.name}`, close => (
          <LimitDialog pool={p.name} of={s} close={close} />
        ))}
        {p.state !== 'removing' &&
          acts.ask('Remove', `Remove ${p.name}`, pools.cli.remove(p.name), pools.remove(p.name))}
      </div>
      <p className="muted">{facts.join(' · ')}</p>
      {!p.troubles.some(t => p.why.includes(t.text)) && (
        <p>
          <Sentence text={humane(p.why)} />
        </p>
      )}
      {p.troubles.slice(0, 10).map(t => (
        <div key={`${t.kind} ${t.type} ${t.zone}`} className="note">
          <Sentence text={t.text} />
          <div className="muted small">
            {[t.type, t.zone].filter(Boolean).join(' in ') || 'the whole pool'}, first seen <Ago at={t.since} />
            {t.retryAt && `; paused ${until(t.retryAt)}`}
          </div>
        </div>
      ))}
      {p.machines.length > 0 && <Machines label={`machines of ${p.name}`} pool={p} rows={p.machines} acts={acts} />}
      {p.returned.length > 0 && (
        <details>
          <summary>Recently returned</summary>
          <Machines label={`returned machines of ${p.name}`} pool={p} rows={p.returned} />
        </details>
      )}
    </section>
  )
}

function Machines({ label, pool, rows, acts }: { label: string; pool: Pool; rows: PoolMachine[]; acts?: Acts }) {
  const name = (m: PoolMachine) => (
    <>
      {m.node && m.hostname && acts ? <NodeLink id={m.node}>{m.hostname}</NodeLink> : m.id}
      <div className="muted small">{m.instance}</div>
    </>
  )
  const why = (m: PoolMachine) => (
    <div className="pool-why">
      <Sentence text={humane(m.why)} />
      <div className="muted small">
        Requested <Ago at={m.askedAt} />: <Sentence text={m.started} />
      </div>
    </div>
  )
  const giveBack = (m: PoolMachine) =>
    m.state === 'leaving' || m.state === 'returning'
      ? dash
      : acts?.ask('Return', `Return ${m.id}`, pools.cli.giveBack(m.id), pools.giveBack(pool.name, m.id))
  return (
    <Table<PoolMachine>
      label={label}
      rows={rows}
      keyOf={m => m.id}
      fields={[
        { title: 'State', cell: m => <Mark severity={severities[m.state] ?? 'working'}>{m.state}</Mark> },
        { title: 'Machine', cell: name },
        { title: 'Type', cell: m => [m.type, m.zone].filter(Boolean).join(' in ') },
        acts !== undefined && { title: 'Tasks', cell: m => m.tasks, number: true },
        { title: 'Cost', cell: m => money(m.cost, pool.spending), number: true },
        { title: 'Why', cell: why },
        acts !== undefined && { title: 'Actions', cell: giveBack },
      ]}
    />
  )
}
