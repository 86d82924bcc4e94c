// The definition of a service: what it says now, how it differs from earlier versions, and the way back to them.
import { useId, useMemo } from 'react'
import { useQuery } from '@tanstack/react-query'
import { asError } from '../../api/http'
import type { Service } from '../../api/types'
import { Diff } from '../../design/diff'
import { ErrorBox, QueryError, Refusal, say, Skeleton } from '../../design/feedback'
import { useFocusBack } from '../../design/focus'
import { differences, patchOf } from '../../forms/document'
import { useRefusal } from '../../session'
import { Change, draftOf, type Draft } from '../edit/change'
import { useDraft } from '../edit/draft'
import { usePlan } from '../edit/plan'
import { Review } from '../edit/review'
import { useAddress } from '../list'
import { Definition } from './definition'
import type { PanelProps } from './panel'
import { readDefinition, useVersions, Versions } from './versions'
import './config.css'

const useDefinition = (s: Service, version: string) => useQuery(readDefinition(s, version))

export default function Config({ service: s }: PanelProps) {
  const [{ show = '', v = '' }, go] = useAddress()
  if (show === 'edit' || show === 'json')
    return (
      <Change
        service={s}
        json={show === 'json'}
        setJson={on => go({ show: on ? 'json' : 'edit' })}
        close={() => go({ show: '' })}
      />
    )
  return (
    <div className="config">
      <Versions
        service={s}
        chosen={v || s.version}
        choose={version => go({ v: version === s.version ? '' : version, sel: '' })}
      />
      {v && v !== s.version ? (
        <Compare key={v} service={s} version={v} />
      ) : (
        <Current service={s} edit={() => go({ show: 'edit' })} />
      )}
    </div>
  )
}

function Current({ service: s, edit }: { service: Service; edit: () => void }) {
  useFocusBack()
  const now = useDefinition(s, s.version)
  const [draft] = useDraft<Draft>(draftOf(s.id))
  const refused = useRefusal('Changing an app', 'write', '/apps', s.id)
  const theirs = s.package
    ? `Installed from the package ${s.package}, whose next update replaces what you change here.`
    : ''
  return (
    <section className="card" aria-label="Definition">
      <div className="config-head">
        <h2>Definition</h2>
        <span className="grow" />
        {draft && <span className="muted">You have unsaved changes.</span>}
        <button
          type="button"
          className="primary"
          disabled={refused !== ''}
          aria-describedby="config-refused"
          onClick={edit}
        >
          {draft ? 'Continue editing' : 'Edit the definition'}
        </button>
      </div>
      <Refusal id="config-refused" why={refused || theirs} />
      {now.error ? (
        <QueryError title="Could not load the definition" query={now} />
      ) : now.data ? (
        <Definition doc={now.data} />
      ) : (
        <Skeleton rows={8} />
      )}
    </section>
  )
}

// Compare shows what differs between a version and another one, at first the present one, and offers to return.
function Compare({ service: s, version }: { service: Service; version: string }) {
  useFocusBack()
  const id = useId()
  const [{ sel = s.version }, go] = useAddress()
  const all = useVersions(s)
  const then = useDefinition(s, version),
    other = useDefinition(s, sel),
    now = useDefinition(s, s.version)
  const changes = useMemo(
    () => (then.data && other.data ? differences(other.data, then.data) : undefined),
    [then.data, other.data],
  )
  const body = now.data && then.data ? (s.pod ? then.data : patchOf(now.data, then.data)) : null
  const back = { service: s, version: s.version, imagesOf: version }
  const edit = body && differences(now.data, then.data).length > 0 ? { ...back, body } : null
  const planned = usePlan(edit)
  const failed = then.error ?? other.error ?? now.error
  if (failed) return <ErrorBox title="Could not load this version" error={asError(failed)} />
  if (!changes || !now.data) return <Skeleton rows={8} />
  return (
    <div className="compare">
      <section className="card" aria-label="Differences">
        <h2>Version of {new Date(version).toLocaleString()}</h2>
        <p className="config-head">
          <label htmlFor={id}>Compared with</label>
          <select id={id} value={sel} onChange={e => go({ sel: e.target.value === s.version ? '' : e.target.value })}>
            {(all.data ?? [sel])
              .filter(x => x !== version)
              .map(x => (
                <option key={x} value={x}>
                  {x === s.version ? 'what it is now' : new Date(x).toLocaleString()}
                </option>
              ))}
          </select>
        </p>
        {changes.length === 0 ? (
          <p className="muted">No differences.</p>
        ) : (
          <Diff changes={changes} before={sel === s.version ? 'Now' : 'Compared'} after="In this version" />
        )}
        <details>
          <summary>The whole definition</summary>
          <Definition doc={then.data!} />
        </details>
      </section>
      <Review
        edit={edit}
        before={now.data}
        after={then.data}
        listed={sel === s.version}
        missing={edit ? '' : 'The app is as it was in this version.'}
        planned={planned}
        act="Return to this version"
        done={() => {
          say(`${s.id} returns to an earlier version.`)
          go({ v: '', sel: '' })
        }}
      />
    </div>
  )
}
