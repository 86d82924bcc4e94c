// Who asks for, reserves and uses how much, and what that costs.
import { keepPreviousData, useQuery } from '@tanstack/react-query'
import * as efficiency from '../../api/efficiency'
import type { Report, ReportAmount, ReportRow } from '../../api/types'
import { Cli } from '../../design/cli'
import { None } from '../../design/feedback'
import { dash, Loaded, Sentence, Table } from '../../design/sheet'
import { count, percent, share } from '../../format'
import { useAddress } from '../list'
import { cpusAndMemory, Use } from '../use'
import { Segments } from '../../design/segments'
import { BillTable } from './bill'
import { figure, money } from './money'

const units = { estimatedCost: 'Cost', cpus: 'Cores', memGiB: 'GiB' }
const kinds = { group: 'Group', role: 'Role', app: 'App' }
type Unit = keyof typeof units

const resources = (a: ReportAmount) => `${figure(a.cpus)} cores, ${figure(a.memGiB)} GiB`

export function ReportPanel() {
  const [{ by = '', show = '', sel = '', v = '' }, go] = useAddress()
  const question = {
    by: by in kinds ? by : 'group',
    span: show === 'day' || show === 'month' ? show : 'hour',
    group: sel,
  }
  const unit = v in units ? (v as Unit) : 'estimatedCost'
  const report = useQuery({
    queryKey: ['report', question],
    queryFn: ({ signal }) => efficiency.report(question, signal),
    placeholderData: keepPreviousData,
    refetchInterval: efficiency.every,
  })
  return (
    <Loaded what="report" query={report}>
      {r => (
        <>
          <Totals of={r} />
          <div className="use-head">
            <h2>Usage and cost{r.group && ` in ${r.group}`}</h2>
            {r.group && (
              <button type="button" onClick={() => go({ sel: '' })}>
                Show the whole cluster
              </button>
            )}
            <span className="grow" />
            <Segments label="Rows" words={kinds} chosen={question.by} choose={word => go({ by: word })} />
            <Segments label="Unit" words={units} chosen={unit} choose={word => go({ v: word })} />
          </div>
          <Rows of={r} unit={unit} open={group => go({ sel: group })} />
          {r.rent && <h2>Cost of rented machines</h2>}
          {r.rent && <BillTable of={r.rent} />}
          <Savings of={r} />
          {r.nodes > 0 && <h2>The cluster over time</h2>}
          {r.nodes > 0 && <Use of="cluster" id="" graphsOf={cpusAndMemory} />}
          <p className="muted">
            <Sentence text={r.estimates.join(' ')} />
          </p>
          <Cli command={efficiency.cli.report(question)} />
        </>
      )}
    </Loaded>
  )
}

function Totals({ of: r }: { of: Report }) {
  const { idle, estimatedCostOnOwnVMs: own } = r.total
  const whole = r.capacity.estimatedCost
  const cards = [
    { title: 'The cluster', cost: whole, text: `${count(r.nodes, 'node')}, ${resources(r.capacity)}` },
    { title: 'Reserved and idle', cost: idle?.estimatedCost, text: idle ? resources(idle) : 'No measurements yet' },
    { title: 'Unreserved', cost: r.unreserved.estimatedCost, text: resources(r.unreserved) },
    {
      title: 'With one VM per task',
      cost: own || undefined,
      text:
        own && whole && !r.group
          ? `The cluster costs ${Math.round((100 * whole) / own)}% of that`
          : count(r.total.tasks, 'task'),
    },
  ].filter(c => r.nodes > 0 || !['The cluster', 'Unreserved'].includes(c.title))
  return (
    <div className="report-totals">
      {cards.map(c => (
        <section key={c.title} className="card" aria-label={c.title}>
          <span className="muted">{c.title}</span>
          <span>
            <b>{c.cost === undefined ? '–' : money(c.cost, r)}</b>{' '}
            {c.cost !== undefined && <span className="muted">a&nbsp;month</span>}
          </span>
          <span className="muted small">{c.text}</span>
        </section>
      ))}
    </div>
  )
}

function Rows({ of: r, unit, open }: { of: Report; unit: Unit; open: (group: string) => void }) {
  if (r.rows.length === 0) return <None>No tasks run here.</None>
  const scale = r.rows.reduce((most, row) => Math.max(most, row.asked[unit], row.used?.[unit] ?? 0), 0)
  const text = (n: number) => (unit === 'estimatedCost' ? money(n, r) : figure(n))
  const amount = (title: string, kind: 'asked' | 'reserved' | 'used' | 'idle') => ({
    title,
    cell: (row: ReportRow) => (row[kind] ? text(row[kind][unit]) : dash),
    number: true,
  })
  const name = ({ name }: ReportRow) =>
    r.by === 'group' && name !== r.group ? (
      <button type="button" className="plain" onClick={() => open(name)}>
        {name}
      </button>
    ) : (
      <b>{name}</b>
    )
  return (
    <>
      <Table<ReportRow>
        label="costs"
        rows={r.rows.toSorted((a, b) => b.reserved[unit] - a.reserved[unit])}
        keyOf={row => row.name}
        fields={[
          { title: kinds[r.by as keyof typeof kinds], cell: name },
          { title: 'Used of reserved', cell: row => <Layers of={row} unit={unit} scale={scale} /> },
          amount('Asked', 'asked'),
          amount('Reserved', 'reserved'),
          amount('Used', 'used'),
          amount('Idle', 'idle'),
          { title: 'On own VMs', cell: row => money(row.estimatedCostOnOwnVMs, r), number: true },
        ]}
      />
      <p className="muted legend">
        <span className="key used" /> used <span className="key reserved" /> reserved <span className="key asked" />{' '}
        asked for
      </p>
    </>
  )
}

// Layers draws what is used over what is reserved, and that over what is asked for.
function Layers({ of: row, unit, scale }: { of: ReportRow; unit: Unit; scale: number }) {
  return (
    <span className="layers">
      <svg viewBox="0 0 100 12" preserveAspectRatio="none" aria-hidden="true">
        {(['asked', 'reserved', 'used'] as const).map(kind => (
          <rect key={kind} className={kind} width={percent(row[kind]?.[unit] ?? 0, scale)} height="12" />
        ))}
      </svg>
      <span className="muted">
        {row.used && row.reserved[unit] > 0 ? share(row.used[unit], row.reserved[unit]) : ''}
      </span>
    </span>
  )
}

function Savings({ of: r }: { of: Report }) {
  if (r.savings.length === 0) return null
  return (
    <>
      <h2>What would save the most</h2>
      <Table
        label="savings"
        rows={r.savings}
        keyOf={s => s.command}
        fields={[
          { title: 'Step', cell: s => s.text },
          { title: 'Frees', cell: s => resources(s.amount) },
          { title: 'Per month', cell: s => money(s.amount.estimatedCost, r), number: true },
          { title: 'Command', cell: s => <code>{s.command}</code> },
        ]}
      />
    </>
  )
}
