// The rolling reboot of machines, the backups of the cluster, and the snapshots of the masters.
import { useState } from 'react'
import { useQuery } from '@tanstack/react-query'
import { Link } from '@tanstack/react-router'
import * as upkeep from '../../api/upkeep'
import { Ago } from '../../design/ago'
import { Confirm } from '../../design/confirm'
import { None } from '../../design/feedback'
import { Loaded, Table } from '../../design/sheet'
import { bytes, count } from '../../format'
import { useFields } from '../../forms/use-fields'
import { AfterTyping, ScheduleDialog } from '../data/backup-dialogs'
import { Problem } from '../data/backups'
import { ClusterBackups } from './cluster-backups'
import { useActs } from './use-acts'

export default function Upkeep() {
  return (
    <div className="screen data">
      <div>
        <nav className="crumbs" aria-label="Path">
          <Link to="/nodes">Nodes</Link>
        </nav>
        <h1>Upkeep</h1>
      </div>
      <Reboots />
      <ClusterBackups />
      <Snapshots />
    </div>
  )
}

function Reboots() {
  const query = useQuery({ queryKey: ['reboot'], queryFn: upkeep.reboot, refetchInterval: 2000 })
  const { button, ask, close, shown } = useActs('Rebooting', '/nodes', query.refetch)
  const state = query.data?.state
  return (
    <section aria-label="Reboots">
      <div className="section-head">
        <h2>Reboots</h2>
        {state === 'incomplete' && ask('Dismiss', upkeep.cancelReboot)}
        {state === 'running' || state === 'stopped'
          ? ask('Stop rebooting', upkeep.cancelReboot)
          : button('Reboot machines', <RebootDialog close={close} />)}
      </div>
      {shown}
      <Loaded what="reboot status" query={query}>
        {r =>
          r.startedAt ? (
            <>
              <p>
                The reboot that began <Ago at={r.startedAt} /> is {r.state}: {r.done} of {count(r.total, 'machine')}{' '}
                rebooted.
              </p>
              {r.machines.length > 0 && (
                <Table
                  label="machines"
                  rows={r.machines}
                  keyOf={m => m.id}
                  problem={m => m.why}
                  fields={[
                    { title: 'Machine', cell: m => m.name },
                    { title: 'Phase', cell: m => m.phase + (m.overdue ? ', overdue' : '') },
                    { title: 'Since', cell: m => <Ago at={m.since} /> },
                  ]}
                />
              )}
            </>
          ) : (
            <None>After system patches, the cluster can drain and reboot its machines in turn.</None>
          )
        }
      </Loaded>
    </section>
  )
}

function RebootDialog({ close }: { close: () => void }) {
  const [{ names }, field] = useFields({ names: '' })
  const [downtime, allow] = useState(false)
  const { command, change } = upkeep.startReboot(names.split(/[\s,]+/).filter(Boolean), downtime)
  const body = (
    <>
      {field('names', 'Machines', 'all')}
      <label className="check">
        <input type="checkbox" checked={downtime} onChange={e => allow(e.target.checked)} /> Allow downtime
      </label>
      <AfterTyping name={command} change={change} />
    </>
  )
  const run = async () => {
    await change('')
  }
  return (
    <Confirm
      close={close}
      question={{ title: 'Reboot machines?', act: 'Reboot', danger: true, typed: 'reboot', body, command, run }}
    />
  )
}

function Snapshots() {
  const query = useQuery({ queryKey: ['snapshots'], queryFn: upkeep.snapshots, refetchInterval: 3000 })
  const { button, ask, close, shown } = useActs('Scheduling snapshots', '/cluster/snapshot', query.refetch)
  const on = query.data && query.data.state !== 'off'
  const first = { target: {}, schedule: '0 * * * *', keep: 48, ...query.data }
  return (
    <section aria-label="Snapshots">
      <div className="section-head">
        <h2>Master snapshots</h2>
        {on && ask('Save one now', upkeep.snapshotNow)}
        {query.data &&
          button(
            on ? 'Settings' : 'Set up snapshots',
            <ScheduleDialog
              title="Master snapshots"
              what="Snapshots"
              first={first}
              set={upkeep.setSnapshots}
              close={close}
            />,
          )}
        {on && ask('Turn off', upkeep.stopSnapshots)}
      </div>
      {shown}
      <Problem text={query.data?.problem} />
      <Loaded what="snapshots" query={query}>
        {s =>
          s.state === 'off' ? (
            <None>No snapshots are scheduled. A snapshot lets you restore the cluster if all masters are lost.</None>
          ) : (
            <>
              <p>
                <code>{s.folder}</code> keeps the last {s.keep}. The next one is{' '}
                {s.nextAt ? <Ago at={s.nextAt} ahead /> : 'being saved'}.{' '}
                {s.bytes && `The last one was ${bytes(s.bytes)}. `}A restore also needs your own copy of{' '}
                <code>secrets.pem</code>.
              </p>
              {s.files.length > 0 && (
                <Table label="snapshots" rows={s.files} keyOf={f => f} fields={[{ title: 'File', cell: f => f }]} />
              )}
            </>
          )
        }
      </Loaded>
    </section>
  )
}
