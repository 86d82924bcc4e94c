// All jobs, with how their last run has ended and when the next one starts.
import { useMemo, type ReactNode } from 'react'
import { Link, useNavigate } from '@tanstack/react-router'
import type { JobStatus } from '../../api/types'
import { Ago } from '../../design/ago'
import { Denied, Empty, Skeleton } from '../../design/feedback'
import { Grid, type Column } from '../../design/grid'
import { dash } from '../../design/sheet'
import { State, useStateColumn } from '../../design/state'
import { stateOf, useRank } from '../../design/words'
import { inZone } from '../../format'
import { useBegun, useDenied, useTopic } from '../../live/live'
import { useRefusal } from '../../session'
import { useSelection } from '../bulk/selection'
import { atJob } from '../links'
import { ListHead, matches, NoMatch, useAddress } from '../list'
import { Queue } from './queue'
import { Runs } from './runs'

const keyOf = (j: JobStatus) => j.id
const nameOf = (j: JobStatus) => j.path

// zoneOf returns the time zone in which the next times of a job are shown.
export const zoneOf = (j: JobStatus) => j.schedules.find(s => s.enabled)?.timezone ?? 'UTC'

function useColumns(): Column<JobStatus>[] {
  const state = useStateColumn('job', '112px'),
    runRank = useRank('run')
  return useMemo(
    () => [
      { ...state, room: 500 },
      {
        key: 'id',
        title: 'Job',
        width: 'minmax(112px,1.4fr)',
        sort: nameOf,
        cell: j => <span className="main-cell">{j.path}</span>,
      },
      {
        key: 'last',
        title: 'Last run',
        width: 'minmax(176px,1fr)',
        sort: j => (j.last ? runRank(j.last.state) : 9),
        cell: j =>
          j.last ? (
            <>
              <State of="run" word={j.last.state} />{' '}
              <span className="muted">
                <Ago at={j.last.endedAt} />
              </span>
            </>
          ) : (
            dash
          ),
      },
      {
        key: 'cron',
        title: 'Schedule',
        width: 'minmax(120px,1fr)',
        sort: j => j.schedules[0]?.cron ?? '',
        cell: j =>
          j.schedules.length === 0 ? (
            dash
          ) : (
            <code>{j.schedules.map(s => s.cron + (s.enabled ? '' : ' (paused)')).join(', ')}</code>
          ),
        room: 920,
      },
      {
        key: 'next',
        title: 'Next run',
        width: 'minmax(240px,1.3fr)',
        sort: j => (j.next[0] ? Date.parse(j.next[0]) : Infinity),
        cell: j =>
          j.next[0] ? (
            <>
              {inZone(j.next[0], zoneOf(j))}{' '}
              <span className="muted">
                <Ago at={j.next[0]} ahead />
              </span>
            </>
          ) : (
            dash
          ),
        room: 760,
      },
    ],
    [state, runRank],
  )
}

export function JobGrid({ rows, empty }: { rows: readonly JobStatus[]; empty: ReactNode }) {
  const navigate = useNavigate()
  const { ticks, bar } = useSelection('job', rows)
  return (
    <>
      <Grid
        label="Jobs"
        rows={rows}
        columns={useColumns()}
        keyOf={keyOf}
        nameOf={nameOf}
        first={{ key: 'state' }}
        selected={undefined}
        open={id => void navigate(atJob(id))}
        empty={empty}
        ticks={ticks}
      />
      {bar}
    </>
  )
}

export function Jobs() {
  const rows = useTopic('jobs')
  const begun = useBegun('jobs')
  const denied = useDenied('jobs')
  const refused = useRefusal('Creating a job', 'write', '/apps')
  const [{ q = '', show }, go] = useAddress()
  const shown = useMemo(
    () => (q ? rows.filter(j => matches(q, j.id, j.path, j.description, stateOf(j), j.last?.state)) : rows),
    [rows, q],
  )
  const ofRuns = show === 'runs' || show === 'queue'
  const views = (
    <span className="segments" role="group" aria-label="Show">
      <button type="button" aria-pressed={!ofRuns} onClick={() => go({ show: '', sel: '', task: '' })}>
        Jobs
      </button>
      <button type="button" aria-pressed={show === 'runs'} onClick={() => go({ show: 'runs' })}>
        All runs
      </button>
      <button type="button" aria-pressed={show === 'queue'} onClick={() => go({ show: 'queue', sel: '', task: '' })}>
        Queue
      </button>
    </span>
  )
  if (ofRuns && !denied)
    return (
      <div className="screen service-page members">
        <div className="list-head">
          <h1>{show === 'queue' ? 'Queue' : 'Runs'}</h1>
          <span className="grow" />
          {views}
        </div>
        {show === 'queue' ? <Queue /> : <Runs />}
      </div>
    )
  return (
    <div className="screen list">
      <div className="list-pane">
        <ListHead title="Jobs" filter={q} setFilter={x => go({ q: x })} shown={shown.length} total={rows.length}>
          {views}
          {!refused && (
            <Link to="/new-job" className="button primary">
              Create a job
            </Link>
          )}
        </ListHead>
        {denied ? (
          <Denied what="jobs" why={denied} />
        ) : !begun ? (
          <Skeleton rows={8} />
        ) : rows.length === 0 ? (
          <Empty title="No jobs yet" command="dcos job add nightly.json">
            A job runs a command to completion: when you ask, on a schedule, or as a step of a deployment.
          </Empty>
        ) : (
          <JobGrid rows={shown} empty={<NoMatch total={rows.length} what="jobs" clear={() => go({ q: '' })} />} />
        )}
      </div>
    </div>
  )
}
