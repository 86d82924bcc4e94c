// The first tab of an app or a service: the main facts of the other tabs, each with a link to its tab.
import type { ReactNode } from 'react'
import { useQuery } from '@tanstack/react-query'
import { Link } from '@tanstack/react-router'
import { endpoints } from '../../api/operate'
import { outlineOf, type Outline } from '../../api/outlines'
import { vips } from '../../api/traffic'
import type { App, Task } from '../../api/types'
import { Ago } from '../../design/ago'
import { None, QueryError } from '../../design/feedback'
import { Loaded, Mark, Sentence } from '../../design/sheet'
import { State } from '../../design/state'
import { stateOf, useRank } from '../../design/words'
import { count, cpus, humane, label, lasted, mib } from '../../format'
import { sourcesOf } from '../../forms/secrets'
import { useTopic } from '../../live/live'
import { useOutlines, useVolumes } from '../../live/outlines'
import { useRoutesOf } from '../../live/traffic'
import { useReadable } from '../../session'
import { Figures } from '../data/figures'
import { atSecret, GroupLink, ServiceLink } from '../links'
import { done, ordered, wordOf } from '../packages/progress'
import { usePlans } from '../packages/use-operate'
import { linkOf } from '../traffic/addresses'
import { Outward } from '../traffic/parts'
import { Endpoints } from '../tree'
import { useDefinition } from './addresses'
import { reasonOf } from './instances'
import type { PanelProps } from './panel'
import { useTasksOf } from './pick'
import { Trends } from './trends'
import { changesIn, readDefinition, useAuthors, useVersions } from './versions'
import './summary.css'

export function Summary({ service: s }: PanelProps) {
  return s.state === 'deleting' ? <None>{s.id} is being removed.</None> : <Cards service={s} />
}

function Cards({ service: s }: PanelProps) {
  const { scope, query } = useOutlines(s.id, [s])
  const doc = useDefinition(s) as App | undefined
  const planned = s.kind === 'service'
  const around = [...(query.data ?? [])]
  const own = around.filter(([id]) => id === s.id || (planned && id.startsWith(`${s.id}/`))).map(([, o]) => o)
  if (own.length === 0 && doc) own.push(outlineOf(doc))
  const users = around
    .filter(([id, o]) => id !== s.id && o.needs.some(n => `${s.id}/`.startsWith(`${n}/`)))
    .map(([id]) => id)
  const more = (tab: string, text: string) => (
    <ServiceLink id={s.id} search={{ tab }}>
      {text}
    </ServiceLink>
  )
  return (
    <div className="summary">
      {query.error && <QueryError title="Could not load the definitions" query={query} />}
      <Trends service={s} />
      {planned && <Figures id={s.id} />}
      <div className="summary-cards">
        <Card title="Health" more={more(planned ? 'pods' : 'instances', 'Instances')}>
          <Health service={s} own={own} />
        </Card>
        <Card
          title="What it runs"
          more={s.package ? more('options', 'Options') : !s.service && more('config', 'Configuration')}
        >
          <Runs service={s} own={own} />
        </Card>
        <Card title="Where to reach it" more={planned ? more('connect', 'Connect') : more('traffic', 'Traffic')}>
          {planned ? <ServiceAddresses service={s} /> : <AppAddresses service={s} />}
        </Card>
        {!s.service && (
          <Card title="Last deployment" more={planned ? more('plans', 'Plans') : more('timeline', 'Timeline')}>
            {planned ? <LastPlan service={s} /> : <LastChange service={s} />}
          </Card>
        )}
        <Card title="Dependencies">
          <dl>
            <Related
              title="Depends on"
              ids={own.flatMap(o => o.needs)}
              none={!planned && own.length > 0 && 'No other app'}
            />
            <Related
              title="Needed by"
              ids={users}
              none={query.data && `No other app${scope === '/' ? '' : ` in ${scope}`}`}
            />
            <Secrets service={s} />
          </dl>
        </Card>
        <Card title="Storage" more={!s.service && more('data', 'Data')}>
          <Volumes service={s} />
        </Card>
      </div>
    </div>
  )
}

function Card({ title, more, children }: { title: string; more?: ReactNode; children: ReactNode }) {
  return (
    <section className="card" aria-label={title}>
      <div className="section-head">
        <h2>{title}</h2>
        {more}
      </div>
      {children}
    </section>
  )
}

const most = 5
const distinct = (all: (string | undefined)[]) => [...new Set(all)].filter(Boolean)
const code = (text: string | undefined) => <code title={text}>{text}</code>

// Fact shows its values one below the other. Without any it shows none, or nothing at all.
function Fact({ title, none, children }: { title: string; none?: ReactNode; children: ReactNode }) {
  const values: ReactNode[] = [children].flat()
  const lines = values.filter(Boolean).map((line, i) => <div key={i}>{line}</div>)
  if (lines.length === 0 && !none) return null
  return (
    <div>
      <dt>{title}</dt>
      <dd>
        {lines.length === 0 ? <span className="muted">{none}</span> : lines.slice(0, most)}
        {lines.length > most && (
          <details>
            <summary>{lines.length - most} more</summary>
            {lines.slice(most)}
          </details>
        )}
      </dd>
    </div>
  )
}

type Outlined = PanelProps & { own: readonly Outline[] }

function Health({ service: s, own }: Outlined) {
  const rank = useRank('task')
  const states = new Map<string, number>(),
    nodes = new Set<string>()
  let failed: Task | undefined
  for (const t of useTasksOf(s.id)) {
    if (!t.endedAt) {
      states.set(stateOf(t), (states.get(stateOf(t)) ?? 0) + 1)
      if (t.node) nodes.add(t.node)
    } else if (rank(stateOf(t)) <= rank('failed') && t.endedAt > (failed?.endedAt ?? '')) failed = t
  }
  return (
    <dl>
      <Fact title="Instances" none="None">
        {[...states]
          .sort(([a], [b]) => rank(a) - rank(b))
          .map(([word, n]) => (
            <span key={word} className="summary-pair">
              <State of="task" word={word} /> <b>{n.toLocaleString('en')}</b>
            </span>
          ))}
      </Fact>
      <Fact title="Placed on">{nodes.size > 0 && count(nodes.size, 'node')}</Fact>
      <Fact title="Checks" none={!s.kind && own.length > 0 && 'No health check'}>
        {distinct(own.flatMap(o => o.checks))}
      </Fact>
      <Fact title="Last failure" none="None recently">
        {failed && (
          <ServiceLink id={s.id} search={{ tab: 'logs', task: failed.id }}>
            <Ago at={failed.endedAt} />
          </ServiceLink>
        )}
        {reasonOf(failed)}
      </Fact>
    </dl>
  )
}

function Runs({ service: s, own }: Outlined) {
  const containers = own.flatMap(o => o.containers)
  const parts = useTopic('services').filter(x => (s.kind ? x.service : x.id) === s.id)
  const scaled = s.autoscale
  return (
    <dl>
      <Fact title="Package">{s.package && `${s.package} ${s.packageVersion ?? ''}`}</Fact>
      <Fact title="Containers">{distinct(containers.map(c => c.name)).join(', ')}</Fact>
      <Fact title="Image">{distinct(containers.map(c => c.image)).map(code)}</Fact>
      <Fact title="Command">{!s.package && distinct(containers.map(c => c.command)).map(code)}</Fact>
      <Fact title="Per instance">
        {distinct(
          parts.map(({ need: n }) =>
            distinct([
              `${cpus(n.cpus)} CPU`,
              mib(n.mem),
              n.gpus ? count(n.gpus, 'GPU') : '',
              n.gpuShare ? `${n.gpuShare} of a GPU` : '',
              n.disk ? `${mib(n.disk)} disk` : '',
            ]).join(' · '),
          ),
        )}
      </Fact>
      <Fact title="Autoscaling">
        {scaled && `${scaled.min} to ${scaled.max} instances${scaled.suspended ? ', suspended' : ''}`}
      </Fact>
    </dl>
  )
}

function AppAddresses({ service: s }: PanelProps) {
  const inside = useQuery({ queryKey: ['traffic', 'vips', s.version], queryFn: ({ signal }) => vips(signal) })
  return (
    <Loaded what="routes" query={useRoutesOf(s)}>
      {({ items }) => (
        <dl>
          <Fact title="Routes" none="None">
            {items.map(r => (
              <span key={r.address} className="endpoints">
                {linkOf(r) ? <Outward href={linkOf(r)} text={r.address} /> : code(r.address)}
                {r.problem && (
                  <span className="warn">
                    <Sentence text={r.problem} />
                  </span>
                )}
              </span>
            ))}
          </Fact>
          <Fact title="Virtual IPs">
            {inside.data?.items.flatMap(v =>
              (v.ports ?? []).filter(p => p.apps?.includes(s.id)).map(p => code(`${v.name}:${p.port}`)),
            )}
          </Fact>
          <Fact title="Host ports" none="None">
            {s.endpoints?.length && <Endpoints of={s} most={4} />}
          </Fact>
        </dl>
      )}
    </Loaded>
  )
}

function ServiceAddresses({ service: s }: PanelProps) {
  const found = useQuery({
    queryKey: ['operate', s.id, 'endpoints', s.running],
    queryFn: ({ signal }) => endpoints(s.id, signal),
    placeholderData: old => old,
  })
  return (
    <Loaded what="addresses" query={found}>
      {all =>
        all.length === 0 ? (
          <p className="muted">It has no addresses for clients.</p>
        ) : (
          <dl>
            {all.map(e => (
              <Fact
                key={e.name}
                title={e.name}
                none={e.file === undefined ? 'No instance is ready' : 'A file for clients'}
              >
                {e.file === undefined && (e.vip ? code(e.vip) : e.dns.map(code))}
              </Fact>
            ))}
          </dl>
        )
      }
    </Loaded>
  )
}

function LastChange({ service: s }: PanelProps) {
  const previous = useVersions(s).data?.find(v => v < s.version) ?? ''
  const before = useQuery({ ...readDefinition(s, previous), enabled: previous !== '' }).data
  const changed = changesIn(before, useDefinition(s))
  const by = useAuthors(s).data?.get(s.version)
  return (
    <dl>
      <Fact title="State">
        {s.deployment ? (
          <Mark severity="working">in progress</Mark>
        ) : s.return ? (
          <Mark severity="warn">rolled back</Mark>
        ) : (
          <Mark severity="ok">finished</Mark>
        )}
      </Fact>
      <Fact title="Started">
        <Ago at={s.version} />
      </Fact>
      <Fact title="By">{by}</Fact>
      <Fact title="Changed" none={before && 'No settings'}>
        {changed && (
          <ServiceLink id={s.id} search={{ tab: 'config', v: previous }}>
            {changed}
          </ServiceLink>
        )}
      </Fact>
    </dl>
  )
}

function LastPlan({ service: s }: PanelProps) {
  return (
    <Loaded what="plans" query={usePlans(s)}>
      {all => {
        const p = ordered(all).find(x => ['deploy', 'update', 'restart'].includes(x.name))
        if (!p?.startedAt) return <p className="muted">It has not started yet.</p>
        const [severity, word] = wordOf(p.status),
          [complete, steps] = done(p)
        return (
          <dl>
            <Fact title="State">
              <Mark severity={severity}>{word}</Mark>
              {p.message && <Sentence text={humane(p.message)} />}
            </Fact>
            <Fact title="Plan">{`${label(p.name)}, ${complete} of ${count(steps, 'step')}`}</Fact>
            <Fact title="Started">
              <Ago at={p.startedAt} />
            </Fact>
            <Fact title="Duration">{p.endedAt && lasted(Date.parse(p.endedAt) - Date.parse(p.startedAt))}</Fact>
          </dl>
        )
      }}
    </Loaded>
  )
}

function Related({ title, ids, none }: { title: string; ids: readonly string[]; none: ReactNode }) {
  const all = useTopic('services')
  const readable = useReadable()
  return (
    <Fact title={title} none={none}>
      {[...new Set(ids)].map(id => {
        const s = all.find(x => x.id === id)
        if (!s && all.some(x => x.id.startsWith(`${id}/`))) return <GroupLink key={id} id={id} />
        return (
          <span key={id} className="summary-pair">
            {s ? <ServiceLink id={id} /> : id}
            {s ? (
              <State of="service" word={stateOf(s)} />
            ) : (
              readable('/apps', id) && <Mark severity="warn">missing</Mark>
            )}
          </span>
        )
      })}
    </Fact>
  )
}

function Secrets({ service: s }: PanelProps) {
  const readable = useReadable()
  return (
    <Fact title="Secrets">
      {sourcesOf(useDefinition(s) ?? {}).map(path =>
        readable('/secrets') ? (
          <Link key={path} {...atSecret(path)}>
            {path}
          </Link>
        ) : (
          path
        ),
      )}
    </Fact>
  )
}

function Volumes({ service: s }: PanelProps) {
  return (
    <Loaded what="volumes" query={useVolumes(s.id)}>
      {all =>
        all.length === 0 ? (
          <p className="muted">It has no persistent volumes.</p>
        ) : (
          <dl>
            {[...new Set(all.map(v => v.name ?? v.path))].map((name, i) => (
              <Fact key={i} title={name ?? 'Volume'}>
                {all
                  .filter(v => (v.name ?? v.path) === name)
                  .map(v => `${mib(v.sizeMiB)} on ${v.hostname ?? v.node}, ${v.state}`)}
              </Fact>
            ))}
          </dl>
        )
      }
    </Loaded>
  )
}
