// The catalog: packages by category, what is installed of them, and the repositories that they come from.
import { useMemo, type ReactNode } from 'react'
import { useQuery } from '@tanstack/react-query'
import { Link } from '@tanstack/react-router'
import * as calls from '../../api/calls'
import type { PackageSummary } from '../../api/types'
import { Denied, Empty, QueryError, Skeleton } from '../../design/feedback'
import { Glyph } from '../../design/state'
import { Tabs } from '../../design/tabs'
import { useTopic } from '../../live/live'
import { useRefusal } from '../../session'
import { ListHead, matches, NoMatch, useAddress } from '../list'
import { categories, isIn, newer } from './categories'
import { PackageIcon } from './icon'
import { InstalledList } from './installed'
import { PackagePage } from './package'
import { Repositories } from './repositories'
import './catalog.css'

export function Catalog() {
  const [{ q = '', sel, tab = 'packages' }, go] = useAddress()
  const reading = useRefusal('Reading the catalog', 'read', '/packages')
  const noRepositories = useRefusal('Seeing the repositories', 'read', '/packages', '/')
  const found = useQuery({
    queryKey: ['packages'],
    enabled: !reading,
    queryFn: ({ signal }) => calls.search(signal),
    staleTime: 60_000,
  })
  const installed = useTopic('packages')
  const all = useMemo(() => found.data?.packages ?? [], [found.data])
  if (reading)
    return (
      <div className="screen">
        <h1>Catalog</h1>
        <Denied what="the catalog" why={reading} />
      </div>
    )
  if (found.isError)
    return (
      <div className="screen">
        <h1>Catalog</h1>
        <QueryError title="Could not load the catalog" query={found} />
      </div>
    )
  if (sel)
    return (
      <PackagePage
        key={sel}
        name={sel}
        summary={all.find(p => p.name === sel)}
        installed={installed.filter(p => p.name === sel)}
      />
    )
  const shown = all.filter(p => matches(q, p.name, p.description, ...(p.tags ?? [])))
  const updates = installed.filter(i =>
    newer(
      all.find(p => p.name === i.name),
      i,
    ),
  ).length
  const tabs = [
    { key: 'packages', title: 'Packages' },
    {
      key: 'installed',
      title: 'Installed',
      badge:
        updates > 0
          ? updates === 1
            ? '1 update'
            : `${updates} updates`
          : installed.length > 0
            ? String(installed.length)
            : undefined,
    },
    ...(noRepositories ? [] : [{ key: 'repositories', title: 'Repositories' }]),
  ]
  const panels: Record<string, ReactNode> = {
    packages: found.isPending ? (
      <Skeleton rows={4} />
    ) : all.length === 0 ? (
      <Empty title="The catalog is empty">This cluster has no packages.</Empty>
    ) : shown.length === 0 ? (
      <NoMatch total={all.length} what="packages" clear={() => go({ q: '' })} />
    ) : (
      <Packages all={shown} />
    ),
    installed:
      installed.length === 0 ? (
        <Empty title="Nothing is installed yet" command="dcos package install hello-world --yes">
          Packages that you install appear here, with their updates.
        </Empty>
      ) : (
        <section className="card" aria-label="Installed packages">
          <InstalledList rows={installed.filter(i => matches(q, i.name, i.app))} all={all} />
        </section>
      ),
    repositories: <Repositories />,
  }
  const chosen = tab in panels ? tab : 'packages'
  return (
    <div className="screen catalog">
      <ListHead title="Catalog" filter={q} setFilter={x => go({ q: x })} shown={shown.length} total={all.length} />
      <Tabs
        label="Catalog"
        tabs={tabs}
        chosen={chosen}
        choose={key => go({ tab: key === 'packages' ? '' : key, show: '' })}
      >
        {panels[chosen]}
      </Tabs>
    </div>
  )
}

function Packages({ all }: { all: readonly PackageSummary[] }) {
  const [{ show = '' }, go] = useAddress()
  const installed = useTopic('packages')
  const kinds = categories(all)
  const category = kinds.some(c => c.key === show) ? show : ''
  return (
    <>
      {kinds.length > 1 && (
        <div className="categories" role="group" aria-label="Category">
          <button type="button" aria-pressed={category === ''} onClick={() => go({ show: '' })}>
            All
          </button>
          {kinds.map(c => (
            <button key={c.key} type="button" aria-pressed={category === c.key} onClick={() => go({ show: c.key })}>
              {c.name} <span className="muted">{c.n}</span>
            </button>
          ))}
        </div>
      )}
      <ul className="packages">
        {all
          .filter(p => isIn(p, category))
          .map(p => (
            <li key={p.name}>
              <Card of={p} n={installed.filter(i => i.name === p.name).length} />
            </li>
          ))}
      </ul>
    </>
  )
}

function Card({ of: p, n }: { of: PackageSummary; n: number }) {
  return (
    <Link to="/catalog" search={{ sel: p.name }} className="card package">
      <PackageIcon name={p.name} />
      <span className="package-name">
        <bdi>{p.name}</bdi> <span className="muted">{p.currentVersion}</span>
      </span>
      <span className="package-text">{p.description}</span>
      <span className="tags">
        {(p.tags ?? []).slice(0, 4).map(t => (
          <span key={t} className="tag">
            {t}
          </span>
        ))}
        <span className="grow" />
        {n > 0 && (
          <span className="state ok">
            <Glyph severity="ok" />
            {n === 1 ? 'installed' : `installed ${n} times`}
          </span>
        )}
      </span>
    </Link>
  )
}
