// The backups of the whole cluster, their recovery key, and the restore that the cluster has come from.
import { useQuery } from '@tanstack/react-query'
import type { BackupPart } from '../../api/types'
import * as upkeep from '../../api/upkeep'
import { Ago } from '../../design/ago'
import { Confirm } from '../../design/confirm'
import { None } from '../../design/feedback'
import { Foresight } from '../../design/foreseen'
import { Loaded, Sentence, Table } from '../../design/sheet'
import { ScheduleDialog } from '../data/backup-dialogs'
import { Problem } from '../data/backups'
import { useActs } from './use-acts'

const partFields = [
  { title: 'Part', cell: (p: BackupPart) => p.of },
  { title: 'Backup', cell: (p: BackupPart) => p.backup ?? 'none' },
  { title: 'Made', cell: (p: BackupPart) => p.at && <Ago at={p.at} /> },
]

export function ClusterBackups() {
  const query = useQuery({ queryKey: ['cluster-backups'], queryFn: upkeep.clusterBackups, refetchInterval: 3000 })
  const { button, ask, close, shown } = useActs('Backing up the cluster', '/', query.refetch)
  const all = query.data
  const on = all && all.state !== 'off'
  const first = { target: {}, schedule: '0 3 * * *', keep: 7, ...all }
  const settings = (
    <ScheduleDialog title="Cluster backups" what="Backups" first={first} set={upkeep.setClusterBackups} close={close} />
  )
  return (
    <section aria-label="Cluster backups">
      <div className="section-head">
        <h2>Cluster backups</h2>
        {on && ask('Back up now', upkeep.backUpCluster)}
        {all?.keyId && button(on ? 'Change backups' : 'Set up backups', settings)}
        {all && button(all.keyId ? 'Replace the key' : 'Make a recovery key', <KeyDialog close={close} />)}
        {on && ask('Stop backups', upkeep.stopClusterBackups)}
      </div>
      {shown}
      {all?.problems.map(text => (
        <Problem key={text} text={text} />
      ))}
      <Loaded what="backups" query={query}>
        {b =>
          b.state === 'off' ? (
            <None>With a recovery key and a target, one command brings everything back on new machines.</None>
          ) : (
            <>
              <p>
                Encrypted, in <code>{b.target?.url}</code>
                {b.except.length > 0 && `, except ${b.except.join(', ')}`}.{' '}
                {b.pending[0] && <Sentence text={`Now ${b.pending[0]}.`} />}
              </p>
              <Table label="parts" rows={b.parts} keyOf={p => p.of} fields={partFields} />
            </>
          )
        }
      </Loaded>
      {all && all.gaps.length > 0 && (
        <Table
          label="data without backups"
          rows={all.gaps}
          keyOf={g => g.of + g.why}
          fields={[{ title: 'Not covered', cell: g => `${g.of} ${g.why}` }]}
        />
      )}
      <Restored />
    </section>
  )
}

function KeyDialog({ close }: { close: () => void }) {
  // The key must neither change while it is shown, nor outlast the dialog.
  const query = useQuery({ queryKey: ['recovery-key'], queryFn: upkeep.suggestKey, staleTime: 'static', gcTime: 0 })
  const { command, change } = upkeep.setKey(query.data?.key ?? '')
  const body = (
    <Loaded what="key" query={query}>
      {({ key }) => (
        <>
          <p>Store this key outside the cluster. It is shown only once, and nothing can be restored without it.</p>
          <p>
            <code>{key}</code>
          </p>
          <Foresight name={command} change={change} />
        </>
      )}
    </Loaded>
  )
  const run = async () => {
    await change('')
  }
  return (
    <Confirm
      close={close}
      question={{
        title: 'New recovery key',
        act: 'Use this key',
        typed: 'stored',
        blocked: !query.data,
        body,
        command,
        run,
      }}
    />
  )
}

function Restored() {
  const { data: r } = useQuery({
    queryKey: ['recovery'],
    queryFn: upkeep.recovery,
    refetchInterval: q => q.state.data?.state === 'restoring' && 3000,
  })
  return (
    r?.at && (
      <details open={r.state === 'restoring' || r.rehearsal}>
        <summary>
          This cluster was restored {r.rehearsal && 'as a rehearsal '}
          <Ago at={r.at} />
        </summary>
        <Table
          label="restored parts"
          rows={r.parts}
          keyOf={p => p.of}
          problem={p => p.problem}
          fields={[...partFields, { title: 'State', cell: p => p.state }]}
        />
        {r.notes.map(note => (
          <p key={note}>
            <Sentence text={`Note: ${note}.`} />
          </p>
        ))}
      </details>
    )
  )
}
