// Previews an order, carries it out row by row, and names the rows for which it failed.
import { useEffect, useMemo, useRef, useState, type ReactNode } from 'react'
import { useQuery } from '@tanstack/react-query'
import { asError } from '../../api/http'
import { Cli } from '../../design/cli'
import { Dialog } from '../../design/dialog'
import { say } from '../../design/feedback'
import { count } from '../../format'
import { Losses } from './losses'
import type { Order } from './order'
import { stepsOf, type Step } from './steps'

const most = 500 // rows in one order
const mostTried = 50 // rows that get a dry run

const doing: Record<Order['verb'], string> = {
  Restart: 'Restarting',
  Start: 'Starting',
  Stop: 'Stopping',
  Remove: 'Removing',
  Kill: 'Killing',
  Drain: 'Draining',
  Reactivate: 'Reactivated',
  Run: 'Starting',
  Pause: 'Paused',
  Resume: 'Resumed',
}

// The orders that end something, and what they cost.
const costs: Record<string, string> = {
  'Restart app': 'The restarts run at the same time. Settings stay the same.',
  'Stop app': 'All instances stop. Other settings and persistent volumes are kept.',
  'Remove app': 'Settings and history are deleted. This cannot be undone. Persistent volumes are kept.',
  'Remove job': 'Definitions, schedules and history are deleted. This cannot be undone.',
  'Kill task': 'The processes are asked to stop right away, without waiting for replacements.',
  'Drain node': 'Tasks move to other nodes where they can. A drained node accepts no new ones until you reactivate it.',
}

// failureOf sends a request and returns why it failed, or "".
const failureOf = (request: () => Promise<unknown>, unanswered = 'The cluster is not responding.') =>
  request().then(
    () => '',
    (e: unknown) => {
      const { status, locked, detail, fields, hint } = asError(e)
      if (status === 0) return unanswered
      return locked
        ? 'A deployment is in progress.'
        : [detail, ...fields.map(f => f.text), hint].filter(Boolean).join('; ')
    },
  )

interface Props {
  order: Order
  close: (left: string[]) => void // with the ids that stay selected
}

export default function BulkDialog({ order, close }: Props) {
  const { kind, verb, rows } = order
  const [force, setForce] = useState(false)
  const [typed, setTyped] = useState('')
  const steps = useMemo(
    () =>
      rows.length > most
        ? []
        : stepsOf(order, force).sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true })),
    [order, rows, force],
  )
  const todo = steps.filter(s => s.run)
  const what = todo.length === 1 ? todo[0]!.name : count(todo.length, kind)
  const { results, busy, skipping, start, stop } = useRun(todo, () => {
    say(`${doing[verb]} ${what}.`)
    close([])
  })
  const cancel = useRef<HTMLButtonElement>(null)
  useEffect(() => cancel.current?.focus(), [busy])
  const leave = () => {
    stop()
    close((results ? todo.filter(s => results.get(s.id) !== '') : rows).map(r => r.id))
  }
  const cost = costs[`${verb} ${kind}`],
    act = `${verb} ${count(todo.length, kind)}`
  const phrase = verb === 'Remove' ? act.toLowerCase() : ''
  const asking = !results && todo.length > 0,
    ready = asking && typed.trim().toLowerCase() === phrase
  const question =
    rows.length > most
      ? `Select at most ${most} ${kind}s`
      : asking
        ? `${verb} ${what}?`
        : `Nothing to ${verb.toLowerCase()}`
  return (
    <Dialog title={results ? `${verb} ${what}` : question} close={leave} submit={() => ready && void start()}>
      {asking && cost && <p>{cost}</p>}
      {results ? (
        <Outcome steps={todo} results={results} busy={busy} />
      ) : (
        <List steps={steps} text={(s, i) => <Effect of={s} tried={i < mostTried} />} />
      )}
      {asking && (
        <>
          <Losses order={order} ids={todo.map(s => s.id)} />
          {order.kind === 'app' && order.rows.some(s => s.deployment) && (
            <label className="check">
              <input type="checkbox" checked={force} onChange={e => setForce(e.target.checked)} />
              Replace deployments that are in progress
            </label>
          )}
          {phrase && (
            <label className="field">
              <span>
                Type <b>{phrase}</b> to confirm
              </span>
              <input value={typed} onChange={e => setTyped(e.target.value)} spellCheck={false} />
            </label>
          )}
          <details>
            <summary>On the command line</summary>
            <Cli command={todo.map(s => s.command).join('\n')} />
          </details>
        </>
      )}
      <div className="buttons">
        {/* the second half of a double click on the submit button lands here */}
        <button type="button" ref={cancel} onClick={e => e.detail < 2 && (busy && !skipping ? stop() : leave())}>
          {busy && !skipping ? 'Skip the rest' : asking ? 'Cancel' : 'Close'}
        </button>
        {asking && (
          <button type="submit" className={cost ? 'danger' : 'primary'} disabled={!ready}>
            {act}
          </button>
        )}
      </div>
    </Dialog>
  )
}

type Results = ReadonlyMap<string, string> // by id, why a step failed, or ""

// useRun sends one request at a time, and goes on after a failure. If the dialog is gone by the end, a notification
// tells what is left.
function useRun(steps: readonly Step[], succeeded: () => void) {
  const [results, setResults] = useState<Results>()
  const [busy, setBusy] = useState(false)
  const [skipping, setSkipping] = useState(false)
  const stopped = useRef(false),
    shown = useRef(false)
  useEffect(() => {
    shown.current = true
    return () => {
      shown.current = false
    }
  }, [])
  const start = async () => {
    const all = new Map<string, string>()
    setResults(new Map())
    setBusy(true)
    for (const s of steps) {
      if (stopped.current) break
      all.set(s.id, await failureOf(s.run!, 'No answer came, so it may have happened. Check before you repeat it.'))
      setResults(new Map(all))
    }
    setBusy(false)
    const left = steps.filter(s => all.get(s.id) !== '').map(s => s.name)
    if (left.length === 0) succeeded()
    else if (!shown.current)
      say(`${left.length} of ${steps.length} not done: ${left.slice(0, 5).join(', ')}${left.length > 5 ? ', …' : '.'}`)
  }
  return {
    results,
    busy,
    skipping,
    start,
    stop: () => {
      stopped.current = true
      setSkipping(true)
    },
  }
}

function List({ steps, text }: { steps: readonly Step[]; text: (s: Step, i: number) => ReactNode }) {
  if (steps.length === 0) return null
  return (
    // eslint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- a region that scrolls must be reachable by keyboard
    <ul className="targets" aria-label="Targets" tabIndex={0}>
      {steps.map((s, i) => (
        <li key={s.id} className={s.run ? undefined : 'muted'}>
          <bdi>{s.name}</bdi>
          <span>{text(s, i)}</span>
        </li>
      ))}
    </ul>
  )
}

function Effect({ of: s, tried }: { of: Step; tried: boolean }) {
  const refusal = useQuery({
    queryKey: ['refusal', s.id, s.command],
    queryFn: () => failureOf(s.dryRun!),
    enabled: tried && Boolean(s.dryRun),
    gcTime: 0,
  }).data
  return (
    <>
      {s.effect} {refusal && <span className="bad">Would fail: {refusal}</span>}
    </>
  )
}

export function Outcome({ steps, results, busy }: { steps: readonly Step[]; results: Results; busy: boolean }) {
  const failed = steps.filter(s => results.get(s.id)),
    sent = busy ? steps[results.size] : undefined, // it can no longer be skipped
    unsent = steps.length - results.size - (sent ? 1 : 0)
  return (
    <>
      <p role="status" aria-busy={busy}>
        {results.size - failed.length} accepted, {failed.length} failed{sent && ', 1 waiting for an answer'}
        {unsent > 0 && `, ${unsent} not sent`}.
      </p>
      <List
        steps={[...new Set([...failed, ...steps])]}
        text={s =>
          results.get(s.id) ? (
            <span className="bad">Failed: {results.get(s.id)}</span>
          ) : results.has(s.id) ? (
            'Accepted.'
          ) : s === sent ? (
            'Waiting for an answer…'
          ) : (
            'Not sent.'
          )
        }
      />
    </>
  )
}
