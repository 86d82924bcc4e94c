// Shows the logs of one or several tasks: follows them, searches them, and marks which instance wrote a line.
import { useMemo, useState, type ReactNode } from 'react'
import { downloadPath, logCommand, type LogQuery, type Stream } from '../../api/logs'
import { Cli } from '../../design/cli'
import { ErrorBox, Refusal } from '../../design/feedback'
import { Filter } from '../../design/filter'
import { Glyph } from '../../design/state'
import { shortTask } from '../../format'
import { useLogs } from '../../live/use-logs'
import { useRefusal } from '../../session'
import { Lines, type Look } from './lines'
import { patternOf, useLater, useSetting } from './settings'
import './logs.css'

// Choice is what the reader chooses to see. The page of a service keeps it in its address.
export interface Choice {
  q?: string
  show?: string
  since?: string
}

interface Props {
  of: Pick<LogQuery, 'app' | 'group' | 'tasks' | 'ended'> // the logs
  id: string // of these logs; another id begins a new log
  name: string // of what the logs belong to
  tasks: readonly string[] // whose lines are told apart; none if there is only one
  nameOf?: (task: string) => string // their short ids by default
  over: boolean // all of them have ended
  choice: Choice
  choose: (next: Choice) => void
  children?: ReactNode // more to choose
}

const streams: { key: Stream; text: string }[] = [
  { key: 'all', text: 'All' },
  { key: 'stdout', text: 'stdout' },
  { key: 'stderr', text: 'stderr' },
]
const spans = { '': 'Newest', '-5m': 'Last 5 minutes', '-1h': 'Last hour', '-24h': 'Last day' }

export function LogView({ of, id, name, tasks, nameOf = shortTask, over, choice, choose, children }: Props) {
  const reading = useRefusal('Reading logs', 'read', '/logs')
  const [wrap, setWrap] = useSetting('wrap', true)
  const [times, setTimes] = useSetting('times', false)
  const [away, setAway] = useState(false)
  const [text, setText] = useState(choice.q ?? '')
  useLater(text, q => {
    if (q !== (choice.q ?? '')) choose({ q })
  })
  const stream = streams.find(s => s.key === choice.show)?.key ?? 'all'
  const { grep, find, wrong } = useMemo(() => patternOf(choice.q ?? ''), [choice.q])
  const query: LogQuery = { ...of, stream, ...(grep && { grep }), ...(choice.since && { since: choice.since }) }
  const [log, older] = useLogs(
    reading || wrong ? null : query,
    [id, stream, grep, choice.since, reading].join('\n'),
    away,
  )
  const look = useMemo<Look>(
    () => ({
      wrap,
      times,
      find,
      nameOf,
      files: stream === 'all',
      names: Math.min(
        24,
        tasks.reduce((n, t) => Math.max(n, nameOf(t).length), 0),
      ),
    }),
    [wrap, times, find, stream, tasks, nameOf],
  )
  const empty = reading
    ? 'You do not have access to this log.'
    : wrong
      ? ''
      : log.state === 'refused'
        ? 'There is no log.'
        : log.state === 'opening'
          ? 'Reading…'
          : grep
            ? 'No matching lines yet.'
            : choice.since
              ? 'Nothing was written in this period.'
              : over
                ? 'Nothing was written.'
                : 'Nothing has been written yet. New lines appear here.'
  return (
    <section className="logs" aria-label={`Log of ${name}`}>
      <div className="logs-head">
        <Filter
          label="Search the log"
          holder="Search, or /expression/"
          value={text}
          change={setText}
          wrong={wrong !== ''}
        />
        {children}
        <span className="segments" role="group" aria-label="Stream">
          {streams.map(s => (
            <button
              key={s.key}
              type="button"
              aria-pressed={s.key === stream}
              onClick={() => choose({ show: s.key === 'all' ? '' : s.key })}
            >
              {s.text}
            </button>
          ))}
        </span>
        <select aria-label="Time range" value={choice.since ?? ''} onChange={e => choose({ since: e.target.value })}>
          {Object.entries(spans).map(([key, title]) => (
            <option key={key} value={key}>
              {title}
            </option>
          ))}
        </select>
        <label className="check">
          <input type="checkbox" checked={wrap} onChange={e => setWrap(e.target.checked)} />
          Wrap
        </label>
        <label className="check">
          <input type="checkbox" checked={times} onChange={e => setTimes(e.target.checked)} />
          Times
        </label>
        <span className="grow" />
        <LogState
          state={
            reading || wrong || log.state === 'refused'
              ? 'none'
              : log.state === 'opening'
                ? 'opening'
                : over
                  ? 'over'
                  : away
                    ? 'away'
                    : 'live'
          }
        />
        {reading ? (
          <button type="button" disabled aria-describedby="reading">
            Download
          </button>
        ) : (
          <a className="button" href={downloadPath(query)} download>
            Download
          </a>
        )}
      </div>
      <Refusal id="reading" why={reading} />
      {wrong && (
        <p className="field-error" role="alert">
          {wrong}
        </p>
      )}
      {log.error && (
        <ErrorBox
          title={
            log.state === 'refused' ? 'Could not read the log' : 'The connection to the log was lost. Trying again'
          }
          error={log.error}
        />
      )}
      <Lines
        label={`Lines of ${name}`}
        lines={log.lines}
        look={look}
        away={away}
        setAway={setAway}
        older={log.more ? older : undefined}
        empty={<p className="muted">{empty}</p>}
      />
      {(of.app || of.group || of.tasks?.length === 1) && <Cli command={logCommand(query)} />}
    </section>
  )
}

const states = {
  opening: ['working', 'reading'],
  live: ['ok', 'live'],
  away: ['idle', 'paused'],
  over: ['idle', 'ended'],
  none: ['idle', 'not available'],
} as const

function LogState({ state }: { state: keyof typeof states }) {
  const [severity, text] = states[state]
  return (
    <span className={`state ${severity}`}>
      <Glyph severity={severity} />
      {text}
    </span>
  )
}
