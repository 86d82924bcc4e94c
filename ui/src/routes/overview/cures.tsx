// Which cure belongs to which problem. Those that take work outside the cluster have none.
import { useState } from 'react'
import * as alerts from '../../api/alerts'
import * as data from '../../api/data'
import * as jobs from '../../api/jobs'
import * as secrets from '../../api/secrets'
import * as traffic from '../../api/traffic'
import type { Attention } from '../../api/types'
import * as upkeep from '../../api/upkeep'
import { say } from '../../design/feedback'
import { useTopic } from '../../live/live'
import { useSecrets } from '../../live/secrets'
import { useSomewhere } from '../../session'
import { useActs } from '../group/acts'
import { jobId } from '../links'
import { Acts } from '../node/acts'
import { AddNode } from '../node/join'
import { SetDialog } from '../secrets/set'
import { AppCures } from './app-cures'
import { asking, Offer, previewed, type Cure } from './offer'

export function Cures({ of: p }: { of: Attention }) {
  return (
    <div className="buttons start">
      <OfAll of={p} />
    </div>
  )
}

// OfAll offers what ends a problem for all that have it. The problem's command names the secret or node to act on.
function OfAll({ of: p }: { of: Attention }) {
  const nodes = useTopic('nodes')
  const joins = useSomewhere('write', '/tokens')
  const [, noun, verb, target = ''] = (p.command ?? '').split(' ')
  if (noun === 'secret') return <OfSecret id={target} removed={verb === 'restore'} />
  if (noun === 'node' && (verb === 'drain' || verb === 'reactivate')) {
    const node = nodes.find(n => n.id === target)
    return node && <Acts node={node} />
  }
  switch (p.kind) {
    case 'no-nodes':
      return joins && <AddNode />
    case 'snapshots':
      return (
        <Offer
          path="/cluster/snapshot"
          cures={[previewed('Try again', 'Take a snapshot now?', upkeep.snapshotNow, 'Taking a snapshot.')]}
        />
      )
  }
  return <OfOne of={p} />
}

// OfOne offers the cures for one of the things that have a problem.
function OfOne({ of: p }: { of: Attention }) {
  const [chosen, choose] = useState('')
  const nodes = useTopic('nodes'),
    apps = useTopic('services')
  const groups = useActs()
  const ids = p.ids ?? []
  const id = ids.includes(chosen) ? chosen : ids[0]
  if (!id) return null
  const app = p.of === 'service' && apps.find(s => s.id === id)
  const node = p.kind === 'nodes-lost' && nodes.find(n => n.id === id && n.state === 'lost')
  const [path, cure] = p.kind === 'group-failed' ? [`/apps${id}`, asking(groups.rollingBack(id, ''))] : retryOf(p, id)
  return (
    <>
      {ids.length > 1 && (cure || app || p.kind === 'nodes-lost') && (
        <select aria-label="Apply to" value={id} onChange={e => choose(e.target.value)}>
          {[...new Set(ids)].map(x => (
            <option key={x} value={x}>
              {nodes.find(n => n.id === x)?.hostname ?? x}
            </option>
          ))}
        </select>
      )}
      {cure ? <Offer path={path} cures={[cure]} /> : app && <AppCures key={id} app={app} kind={p.kind} />}
      {node && <Acts key={id} node={node} />}
    </>
  )
}

// retryOf returns how to repeat what has failed, and the path of the grant for it.
function retryOf(p: Attention, id: string): [string, Cure?] {
  if (p.of === 'job' && p.kind === 'job-failed') {
    const how = { command: jobs.cli.start(jobId(id)), change: jobs.start(jobId(id)) }
    return [`/apps${id}`, previewed('Run again', `Run ${id} again?`, how, `Starting a run of ${id}.`)]
  }
  if (p.command === data.cli.backUp(id)) {
    const how = { command: p.command, change: data.backUp(id) }
    return [`/apps${id}`, previewed('Back up now', `Back up ${id}?`, how, `Backing up ${id}.`)]
  }
  // The cluster cannot renew a certificate that was uploaded.
  if (p.of === 'certificate' && !id.startsWith('uploaded:')) {
    const how = {
      command: traffic.cli.renew(id),
      change: data.change('POST', `certificates/${encodeURIComponent(id)}/renew`),
    }
    return ['/certificates', previewed('Renew', `Renew ${id}?`, how, `Renewing ${id}.`)]
  }
  if (p.of === 'receiver')
    return [
      '/cluster/alerts',
      asking({
        title: `Test ${id}?`,
        act: 'Send a test',
        command: alerts.cli.test(id),
        body: <p>The receiver gets one test message.</p>,
        run: () => alerts.test(id).then(() => say(`${id} has accepted the test.`)),
      }),
    ]
  return ['']
}

function OfSecret({ id, removed }: { id: string; removed: boolean }) {
  const known = useSecrets(false).data ?? []
  const restore = { command: secrets.cli.restore(id, 0), change: secrets.restore(id, 0) }
  return (
    <Offer
      path={`/secrets${id}`}
      cures={[
        removed
          ? previewed('Restore', `Restore ${id}?`, restore, `${id} is restored.`)
          : { name: 'Set the secret', dialog: close => <SetDialog suggested={id} known={known} close={close} /> },
      ]}
    />
  )
}
