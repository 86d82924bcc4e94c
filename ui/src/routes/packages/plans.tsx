// The plans of a service: what happens to it, step by step, and what each step waits for.
import { useState } from 'react'
import { cli } from '../../api/operate'
import type { Service, ServicePhase, ServicePlan, ServiceStep } from '../../api/types'
import { Ago } from '../../design/ago'
import { Cli } from '../../design/cli'
import type { Question } from '../../design/confirm'
import { None, QueryError, Skeleton } from '../../design/feedback'
import { Bar } from '../../design/meter'
import { Glyph } from '../../design/state'
import { count, label } from '../../format'
import { useRefusal } from '../../session'
import { useAddress } from '../list'
import type { PanelProps } from '../service/panel'
import { done, ordered, stuck, underWay, wordOf } from './progress'
import { controlling, deployingAgain } from './questions'
import { StartPlan } from './start-plan'
import { useAsk, usePlans } from './use-operate'
import './operate.css'

export default function Plans({ service: s }: PanelProps) {
  const found = usePlans(s)
  const [{ show }, go] = useAddress()
  const [ask, dialog] = useAsk(s)
  const [starting, setStarting] = useState<ServicePlan | null>(null)
  const refused = useRefusal('Controlling a plan', 'write', '/apps', s.id)
  if (found.isError) return <QueryError title="Could not load the plans" query={found} />
  if (!found.data) return <Skeleton rows={5} />
  const all = ordered(found.data)
  const open = show ?? (all.find(underWay) ?? all.find(p => p.startedAt))?.name
  const may = refused === '' /* the head of the page says why */ && s.state !== 'deleting'
  return (
    <div className="plans">
      {all.length === 0 && <None>This service has no plans.</None>}
      {all.map(p => (
        <PlanCard
          key={p.name}
          service={s}
          plan={p}
          open={open === p.name}
          toggle={() => go({ show: open === p.name ? 'none' : p.name })}
          may={may}
          ask={ask}
          start={() => setStarting(p)}
        />
      ))}
      {dialog}
      {starting && <StartPlan service={s} plan={starting} close={() => setStarting(null)} />}
    </div>
  )
}

interface CardProps {
  service: Service
  plan: ServicePlan
  open: boolean
  toggle: () => void
  may: boolean
  ask: (q: Question) => void
  start: () => void
}

function PlanCard({ service: s, plan: p, open, toggle, may, ask, start }: CardProps) {
  const [severity, word] = wordOf(p.status)
  const active = underWay(p)
  const [complete, steps] = done(p)
  const title = label(p.name)
  return (
    <section className={active ? `card plan active ${severity}-edge` : 'card plan'} aria-label={title}>
      <div className="plan-head">
        <h2>
          <button type="button" className="plain" aria-expanded={open} onClick={toggle}>
            <span className="turn" aria-hidden="true">
              ›
            </span>
            {title}
          </button>
        </h2>
        <span className="state">
          <Glyph severity={severity} />
          {word}
        </span>
        <span className="muted">
          {active ? (
            <>
              {complete} of {count(steps, 'step')}, started <Ago at={p.startedAt} />
            </>
          ) : p.endedAt ? (
            <Ago at={p.endedAt} />
          ) : null}
        </span>
        {p.schedule && (
          <span className="muted" title="Minute, hour, day of the month, month, day of the week">
            scheduled at <code>{p.schedule}</code> UTC
          </span>
        )}
        <span className="grow" />
        {may &&
          active &&
          (p.status === 'WAITING' ? (
            <button
              type="button"
              className="primary"
              aria-label={`Resume ${title}`}
              onClick={() => ask(controlling(s, p.name, 'continue'))}
            >
              Resume
            </button>
          ) : (
            <button
              type="button"
              aria-label={`Pause ${title}`}
              onClick={() => ask(controlling(s, p.name, 'interrupt'))}
            >
              Pause
            </button>
          ))}
        {may && active && p.phases.some(x => x.steps.some(t => t.refused)) && (
          <button
            type="button"
            className="danger"
            aria-label={`Force ${title}`}
            onClick={() => ask(controlling(s, p.name, 'force'))}
          >
            Force
          </button>
        )}
        {may && active && (
          <button
            type="button"
            className="danger"
            aria-label={`Stop ${title}`}
            onClick={() => ask(controlling(s, p.name, 'stop'))}
          >
            Stop
          </button>
        )}
        {may && !active && p.own && (
          <button type="button" aria-label={`Start ${title}`} onClick={start}>
            Start
          </button>
        )}
        {may && !active && p.name === 'deploy' && (
          <button type="button" onClick={() => ask(deployingAgain(s))}>
            Deploy again
          </button>
        )}
      </div>
      {active && steps > 1 && <Bar part={complete} whole={steps} label={`${complete} of ${steps} steps complete`} />}
      {p.message && p.status !== 'COMPLETE' && p.startedAt && <p className="plan-why">{p.message}</p>}
      {open && (
        <>
          <ol className="phases">
            {p.phases.map((x, i) => (
              <PhasePart
                key={`${i} ${x.name}`}
                phase={x}
                alone={p.phases.length === 1}
                control={may && active ? (act, step) => ask(controlling(s, p.name, act, x.name, step)) : undefined}
              />
            ))}
          </ol>
          <Cli command={cli.plan(s.id, p.name)} />
        </>
      )}
    </section>
  )
}

type Control = ((act: 'restart' | 'forceComplete', step: string) => void) | undefined

function PhasePart({ phase: x, alone, control }: { phase: ServicePhase; alone: boolean; control: Control }) {
  const [severity, word] = wordOf(x.status)
  return (
    <li>
      {x.steps.length !== 1 && !(alone && x.steps.length > 0) && (
        <h3>
          <Glyph severity={severity} /> <bdi>{x.name}</bdi>{' '}
          <span className="muted">
            {word}
            {x.strategy === 'parallel' && x.steps.length > 1 && ', all at once'}
            {x.strategy === 'canary' && ', pauses after the first'}
          </span>
        </h3>
      )}
      <ol className="steps">
        {x.steps.map(t => (
          <StepPart key={t.name} step={t} control={control} />
        ))}
      </ol>
    </li>
  )
}

function StepPart({ step: t, control }: { step: ServiceStep; control: Control }) {
  const [severity, word] = wordOf(t.status)
  const [, pod = t.name, what = ''] = /^(.*):\[(.*)\]$/.exec(t.name) ?? []
  return (
    <li>
      <Glyph severity={severity} />
      <span className="step-text">
        <b>
          <bdi>{pod}</bdi>
        </b>{' '}
        {what !== 'run' && <bdi>{what}</bdi>} <span className="muted">{t.status === 'PENDING' ? '' : word}</span>
        {t.message && t.status !== 'COMPLETE' && (
          <span className={t.status === 'ERROR' ? 'bad' : 'muted'}>{t.message}</span>
        )}
      </span>
      {control && t.status === 'ERROR' && (
        <button type="button" aria-label={`Try again: ${t.name}`} onClick={() => control('restart', t.name)}>
          Try again
        </button>
      )}
      {control && stuck(t) && (
        <button
          type="button"
          className="plain"
          aria-label={`Skip ${t.name}`}
          onClick={() => control('forceComplete', t.name)}
        >
          Skip
        </button>
      )}
    </li>
  )
}
