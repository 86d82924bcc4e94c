import { useMemo } from 'react'
import { Link } from '@tanstack/react-router'
import { Denied, Empty, Refusal, Skeleton } from '../design/feedback'
import { stateOf } from '../design/words'
import { useTroubledGroups } from '../live/groups'
import { useBegun, useDenied, useServices } from '../live/live'
import { useRefusal } from '../session'
import { ListHead, matches, NoMatch, useAddress } from './list'
import { Tree } from './tree'

export function Services() {
  const rows = useServices()
  const begun = useBegun('services')
  const denied = useDenied('services')
  const installing = useRefusal('Installing a package', 'write', '/packages')
  const changing = useRefusal('Running an app', 'write', '/apps')
  const [{ q = '' }, go] = useAddress()
  const changed = useTroubledGroups()
  const shown = useMemo(() => (q ? rows.filter(s => matches(q, s.id, stateOf(s), s.package)) : rows), [rows, q])
  return (
    <div className="screen list">
      <div className="list-pane">
        <ListHead title="Apps" filter={q} setFilter={x => go({ q: x })} shown={shown.length} total={rows.length}>
          {changing ? (
            <button type="button" disabled aria-describedby="changing">
              Run an app
            </button>
          ) : (
            <Link to="/new" className="button primary">
              Run an app
            </Link>
          )}
          {installing ? (
            <button type="button" disabled aria-describedby="installing">
              Install a package
            </button>
          ) : (
            <Link to="/catalog" className="button">
              Install a package
            </Link>
          )}
          <Link to="/environments">Environments</Link>
        </ListHead>
        <Refusal id="installing" why={installing} />
        <Refusal id="changing" why={changing} />
        {denied ? (
          <Denied what="apps" why={denied} />
        ) : !begun ? (
          <Skeleton rows={8} />
        ) : rows.length === 0 && changed.length === 0 ? (
          <Empty title="No apps yet" command="dcos package install hello-world --yes">
            An app is a program that dcos keeps running. <Link to="/catalog">Install one from the catalog</Link>, or{' '}
            <Link to="/new">run your own</Link>.
          </Empty>
        ) : (
          <Tree root="/" services={shown} deployments={changed} searching={q !== ''}>
            <NoMatch total={rows.length} what="apps" clear={() => go({ q: '' })} />
          </Tree>
        )}
      </div>
    </div>
  )
}
