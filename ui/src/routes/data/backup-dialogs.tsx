// The dialogs that set backups up and restore them.
import { Fragment, useEffect, useState } from 'react'
import * as data from '../../api/data'
import type { BackupRules, BackupSeries } from '../../api/types'
import { Confirm } from '../../design/confirm'
import { say } from '../../design/feedback'
import { Foresight, type Change } from '../../design/foreseen'
import { useFields } from '../../forms/use-fields'

// AfterTyping makes the dry run once the user pauses.
export function AfterTyping({ name, change }: { name: string; change: Change }) {
  const [settled, settle] = useState(name)
  useEffect(() => {
    const t = setTimeout(() => settle(name), 400)
    return () => clearTimeout(t)
  }, [name])
  return settled === name && <Foresight name={name} change={change} />
}

export function SettingsDialog({ id, of, close }: { id: string; of: BackupSeries | undefined; close: () => void }) {
  const set = (to: data.Settings) => ({ command: data.cli.setBackups(id, to), change: data.setBackups(id, to) })
  const first = of ?? { target: {}, schedule: '0 3 * * *', keep: 7 }
  return <ScheduleDialog title={`Backups of ${id}`} what="Backups" first={first} set={set} close={close} />
}

interface Scheduling {
  title: string
  what: 'Backups' | 'Snapshots'
  first: data.Settings
  set: (to: data.Settings) => { command: string; change: Change }
  close: () => void
}

const periods = [
  ['keepDaily', 'Days'],
  ['keepWeekly', 'Weeks'],
  ['keepMonthly', 'Months'],
] as const

// useRules returns the rules that the user has changed, whether they are numbers, and their fields.
function useRules(was: BackupRules = {}) {
  const first = {
    keepDaily: String(was.keepDaily ?? 0),
    keepWeekly: String(was.keepWeekly ?? 0),
    keepMonthly: String(was.keepMonthly ?? 0),
    trials: was.trials ?? 'never',
  }
  const [values, field] = useFields(first)
  const rules: BackupRules = values.trials === first.trials ? {} : { trials: values.trials || 'never' }
  for (const [key] of periods) if (values[key] !== first[key]) rules[key] = Number(values[key])
  const valid = periods.every(([key]) => /^\d{0,6}$/.test(values[key]))
  const fields = (
    <details>
      <summary>Older backups and trial restores</summary>
      {periods.map(([key, name]) => (
        <Fragment key={key}>{field(key, `${name} whose last backup stays too`)}</Fragment>
      ))}
      {!valid && <p className="field-error">Enter whole numbers.</p>}
      {field('trials', 'Trial restores: five cron fields in UTC, or never')}
    </details>
  )
  return { changed: Object.keys(rules).length > 0 && { rules }, valid, fields }
}

export function ScheduleDialog({ title, what, first, set, close }: Scheduling) {
  const [{ schedule, keep, ...place }, field] = useFields<
    'url' | 'secret' | 'region' | 'endpoint' | 'schedule' | 'keep'
  >({
    url: '',
    secret: '',
    region: '',
    endpoint: '',
    ...first.target,
    schedule: first.schedule,
    keep: String(first.keep),
  })
  const rules = useRules(first.rules)
  const s3 = place.url.startsWith('s3:')
  const to = { target: s3 ? place : { url: place.url }, schedule, keep: Number(keep), ...rules.changed }
  const counted = /^[1-9]\d{0,5}$/.test(keep)
  const blocked = place.url === '' || !counted || !rules.valid
  const { command, change } = set(to)
  const body = (
    <>
      {field('url', 'Target', 's3://bucket/folder, or a directory that the machines share')}
      {s3 && field('secret', 'Secret with the access key', '/backup-key')}
      {s3 && field('region', 'Region', 'us-east-1')}
      {s3 && field('endpoint', 'Endpoint, for a store other than Amazon’s')}
      {field('schedule', `Schedule: five cron fields in UTC${what === 'Backups' ? ', or never' : ''}`)}
      {field('keep', `${what} to keep`)}
      {!counted && <p className="field-error">Enter a whole number above 0.</p>}
      {what === 'Backups' && rules.fields}
      {!blocked && <AfterTyping name={command} change={change} />}
    </>
  )
  const run = async () => {
    await change('')
  }
  return <Confirm close={close} question={{ title, act: 'Save', blocked, body, command, run }} />
}

export function RestoreDialog({ of, name, close }: { of: BackupSeries; name: string; close: () => void }) {
  const [{ as, at }, field] = useFields({ as: `${of.of}-restored`, at: '' })
  const request = { of: of.of, name, as, at }
  const command = data.cli.restore(request)
  const body = (
    <>
      <p>The backup is restored under a new name. {of.of} stays as it is.</p>
      {field('as', 'New name')}
      {of.kind !== 'volumes' && field('at', 'A later point in time, if the package keeps logs', '2026-01-31T14:05:00Z')}
      {as && <AfterTyping name={command} change={data.restore(request)} />}
    </>
  )
  const run = async () => {
    await data.restore(request)('')
    say('The restore has started.', { href: `#/service/${as.replace(/^\//, '')}?tab=data`, text: `Open ${as}` })
  }
  return (
    <Confirm
      close={close}
      question={{ title: `Restore ${name}`, act: 'Restore', blocked: as === '', body, command, run }}
    />
  )
}
