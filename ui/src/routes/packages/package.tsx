// The page of one package: what it is, its versions, where it is installed, and the form that installs it.
import { useId } from 'react'
import { useQuery } from '@tanstack/react-query'
import { Link } from '@tanstack/react-router'
import * as packages from '../../api/packages'
import type { InstalledPackage, PackageSummary } from '../../api/types'
import { QueryError, Skeleton } from '../../design/feedback'
import { useAddress } from '../list'
import { PackageIcon } from './icon'
import { Install } from './install'
import { InstalledList } from './installed'

export function PackagePage({
  name,
  summary,
  installed,
}: {
  name: string
  summary: PackageSummary | undefined
  installed: readonly InstalledPackage[]
}) {
  const [{ v = '' }, go] = useAddress()
  const id = useId()
  const newest = summary?.currentVersion ?? ''
  const described = useQuery({
    queryKey: ['package', name, v],
    queryFn: ({ signal }) => packages.describe(name, v, signal),
    staleTime: 60_000,
  })
  const versions = Object.entries(summary?.versions ?? {})
    .sort((a, b) => Number(b[1]) - Number(a[1]))
    .map(([version]) => version)
  const p = described.data?.package
  return (
    <div className="screen catalog">
      <nav className="crumbs" aria-label="Path">
        <Link to="/catalog">Catalog</Link>
      </nav>
      <div className="package-head">
        <PackageIcon name={name} />
        <h1>
          <bdi>{name}</bdi> {p && <span className="muted">{p.version}</span>}
        </h1>
        {versions.length > 1 && (
          <span className="version-of">
            <label htmlFor={id}>Version</label>
            <select
              id={id}
              value={v || newest}
              onChange={e => go({ v: e.target.value === newest ? '' : e.target.value })}
            >
              {versions.map(x => (
                <option key={x} value={x}>
                  {x}
                  {x === newest ? ' (newest)' : ''}
                </option>
              ))}
            </select>
          </span>
        )}
      </div>
      {described.isError && <QueryError title="Could not load the package" query={described} />}
      {described.isPending && <Skeleton rows={5} />}
      {p && (
        <>
          <p className="lead">{p.description}</p>
          <p className="muted small">
            {[p.maintainer, p.licenses?.map(l => l.name).join(', ')].filter(Boolean).join(' · ')}
            {p.website && /^https?:/.test(p.website) && (
              <>
                {' '}
                ·{' '}
                <a href={p.website} target="_blank" rel="noopener noreferrer">
                  website<span className="hidden"> (opens in a new tab)</span>
                </a>
              </>
            )}
          </p>
          {installed.length > 0 && (
            <section className="card" aria-labelledby="installed">
              <h2 id="installed">Installed</h2>
              <InstalledList rows={installed} all={summary ? [summary] : []} />
            </section>
          )}
          <Install key={p.version} definition={p} newest={!v || v === newest} />
        </>
      )}
    </div>
  )
}
