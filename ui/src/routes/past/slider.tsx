// The slider that chooses a moment. Events and the use of CPUs are drawn above it, to help find the right one.
import { useEffect, useState } from 'react'
import { useNavigate } from '@tanstack/react-router'
import type { Event, UseHistory } from '../../api/types'
import { useNow } from '../../design/ago'
import { extentOf } from '../../design/line'
import { Segments } from '../../design/segments'
import { Trend, type Band } from '../../design/trend'
import { ago } from '../../format'
import type { Search } from '../../search'
import { useAddress } from '../list'
import { clock, firstKnown, indexAt, lengths, spanOf, spans, timeAt } from '../overview/history'

const steps = 360
const rest = 200 // ms without movement before a master is asked to replay its history
const iso = (time: number) => new Date(time).toISOString()

interface Props {
  at: string // "" is the present
  events: readonly Event[] // newest first
  history: UseHistory | undefined
}

export function Slider({ at, events, history: h }: Props) {
  const [{ since }, go] = useAddress()
  const [held, hold] = useHeld()
  const chosen = held ?? at
  const times = events.map(e => Date.parse(e.time))
  const end = Math.max(useNow(), times[0] ?? 0)
  const moment = chosen ? Date.parse(chosen) : Infinity
  const last = events[times.findIndex(t => t <= moment)]
  const span = spanOf(since)
  // The hour of a young cluster begins with its records.
  const known = span === 'hour' && h ? Math.min(firstKnown(h) < 0 ? end - 1000 : timeAt(h, firstKnown(h)), ...times) : 0
  const start = Math.min(moment, Math.max(end - lengths[span], known))
  const placeOf = (time: number) => Math.min(steps, (steps * (time - start)) / (end - start))
  const timeOf = (place: number) => start + ((end - start) * place) / steps
  const jump = (name: string, time: number | undefined) => (
    <button type="button" disabled={time === undefined} onClick={() => hold(iso(time!))}>
      {name}
    </button>
  )
  const marks = (failures: boolean) =>
    times
      .filter((time, i) => time >= start && Boolean(events[i]!.failure) === failures)
      .map(time => `M${placeOf(time).toFixed(1)} ${failures ? 0 : 6}V14`)
      .join('')
  const bands: Band[] = (
    [
      ['cpus', 'main'],
      ['allocatedCpus', 'level'],
    ] as const
  ).map(([name, look]) => ({
    name,
    look,
    values: Array.from({ length: steps + 1 }, (_, i) => h?.series[name]?.[indexAt(h, timeOf(i))] ?? null),
  }))
  return (
    <section className="card slider" aria-label="Go back in time">
      <div className="slider-head">
        <p>
          <b>{chosen ? clock(moment, true) : 'Now'}</b>{' '}
          <span className="muted">{chosen ? ago(end - moment) : 'Drag the slider to see the cluster as it was.'}</span>
        </p>
        <div className="segments">
          {jump(
            'Previous event',
            times.find(t => t < moment),
          )}
          {jump(
            'Next event',
            times.findLast(t => t > moment),
          )}
          <button type="button" disabled={!chosen} onClick={() => hold('')}>
            Now
          </button>
        </div>
        <Segments label="Time" words={spans} chosen={span} choose={s => go({ since: s === 'hour' ? '' : s })} />
      </div>
      <div className="slider-plot">
        <Trend
          bands={bands}
          top={1.1 * Math.max(...bands.map(b => extentOf(b.values).most))}
          label="CPU used and reserved"
          at={chosen ? placeOf(moment) / steps : null}
        />
      </div>
      <svg className="slider-marks" viewBox={`0 0 ${steps} 14`} preserveAspectRatio="none" aria-hidden="true">
        <path className="idle" d={marks(false)} />
        <path className="bad" d={marks(true)} />
      </svg>
      <input
        type="range"
        aria-label="Moment"
        aria-valuetext={chosen ? clock(moment, true) : 'now'}
        max={steps}
        value={chosen ? Math.min(steps - 1, Math.round(placeOf(moment))) : steps}
        onChange={({ target: { valueAsNumber: place } }) => hold(place === steps ? '' : iso(timeOf(place)))}
      />
      <div className="trend-times">
        <span>{clock(start)}</span>
        <span>
          CPU, events and <span className="bad">failures</span>
        </span>
        <span>now</span>
      </div>
      {chosen && last && (
        <p className="slider-event">
          <span className="muted">{clock(Date.parse(last.time), true)}</span> {last.text}
        </p>
      )}
    </section>
  )
}

// useHeld keeps a moment while the slider moves, and then puts it into the address.
function useHeld() {
  const navigate = useNavigate()
  const [held, hold] = useState<string | null>(null)
  useEffect(() => {
    if (held === null) return undefined
    const search = (old: Search) => {
      const next: Search = { ...old, at: held }
      if (!held) delete next.at
      return next
    }
    const timer = setTimeout(
      () => void navigate({ to: '.', search, replace: true }).then(() => hold(now => (now === held ? null : now))),
      rest,
    )
    return () => clearTimeout(timer)
  }, [held, navigate])
  return [held, hold] as const
}
