// The last hour of an app or a service in small charts, which lead to the large ones.
import type { Values } from '../../api/usage'
import { extentOf, lineOf } from '../../design/line'
import { bytes, cpus, duration, perSecond } from '../../format'
import { useUse } from '../../live/use'
import { ServiceLink } from '../links'
import type { PanelProps } from './panel'
import '../../design/sparkline.css'

const cores = (n: number) => (n > 0 && n < 0.005 ? '< 0.01' : cpus(n))
const fresh = 4 // values; an older one does not pass for the present

export function Trends({ service: s }: PanelProps) {
  const { history: h, error, missing } = useUse('app', s.id, 'hour')
  if (missing) return null
  if (error) return <p className="muted">Could not load the charts: {error.detail}</p>
  const chart = (title: string, tab: string, text: (n: number) => string, values: Values = [], reserved = 0) => {
    const { most, known } = extentOf(values),
      { now } = extentOf(values.slice(-fresh))
    const { line, area } = lineOf(values, 200, 40, Math.max(most * 1.1, reserved / 4) || 1)
    return (
      <ServiceLink id={s.id} search={{ tab }} className="card">
        <span className="muted">{title}</span>
        <span>
          <b className={title === 'Errors' && now ? 'bad' : undefined}>{now === null ? '–' : text(now)}</b>{' '}
          {reserved > 0 && <span className="muted">of {text(reserved)}</span>}
        </span>
        <svg className="spark" viewBox="0 0 200 40" preserveAspectRatio="none" aria-hidden="true">
          <path className="base" d="M0 40H200" />
          <path className="area" d={area} />
          <path className="line" d={line} />
        </svg>
        <small className="muted">Last hour{h && (known > 0 ? `: peak ${text(most)}` : ': no data')}</small>
      </ServiceLink>
    )
  }
  return (
    <section className="summary-trends" aria-label="Last hour">
      {chart('CPU cores', 'use', cores, h?.series.cpus, h?.total.cpus)}
      {chart('Memory', 'use', bytes, h?.series.mem, h?.total.mem)}
      {h?.series.requests?.some(v => v !== null) && (
        <>
          {chart('Requests', 'traffic', perSecond, h.series.requests)}
          {chart('Errors', 'traffic', perSecond, h.series.errors)}
          {chart('Latency, 95%', 'traffic', duration, h.series.latency95)}
        </>
      )}
    </section>
  )
}
