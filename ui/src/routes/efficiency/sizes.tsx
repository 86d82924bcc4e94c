// What each app and job should reserve, and whether its reservation follows that.
import { useState } from 'react'
import { useQuery } from '@tanstack/react-query'
import * as efficiency from '../../api/efficiency'
import type { JobSizeAdvice, Size, SizeAdvice } from '../../api/types'
import { Confirm, type Question } from '../../design/confirm'
import { None, Refusal } from '../../design/feedback'
import { foreseen } from '../../design/foreseen'
import { dash, Loaded, Sentence, Table } from '../../design/sheet'
import { count, cpus, humane, mib, span } from '../../format'
import { useRefusal } from '../../session'
import { ServiceLink } from '../links'

const size = (s: Size | undefined) => (s ? `${cpus(s.cpus)} CPU, ${mib(s.mem)}` : dash)
const modes: Record<string, string> = { off: 'as asked', cpu: 'CPUs follow usage', all: 'follows usage' }

// Sizes shows the advice for all apps and jobs, or with its reasons for the apps that an id stands for.
export function Sizes({ id = '' }: { id?: string }) {
  const [question, setQuestion] = useState<Question | null>(null)
  const refused = useRefusal('Right-sizing', 'write', '/apps', id)
  const advice = useQuery({
    queryKey: ['rightsize', id],
    queryFn: ({ signal }) => efficiency.sizes(id, signal),
    refetchInterval: efficiency.every,
  })
  const button = (path: string, mode: string) => {
    const on = mode === 'off',
      act = on ? 'Right-size' : 'Reserve as asked'
    const q = { title: `${act}: ${path}`, act, command: efficiency.cli.rightsize(path, on) }
    return (
      <button
        type="button"
        className="plain"
        aria-label={q.title}
        disabled={refused !== ''}
        aria-describedby={refused ? 'sizing' : undefined}
        onClick={() => setQuestion(foreseen(q, efficiency.rightsize(path, on), () => void advice.refetch()))}
      >
        {act}
      </button>
    )
  }
  return (
    <Loaded what="advice" query={advice}>
      {({ apps, jobs = [] }) =>
        apps.length + jobs.length === 0 ? (
          <None>No apps to right-size yet.</None>
        ) : (
          <>
            {apps.length > 0 && (
              <Table<SizeAdvice>
                label="sizes"
                rows={apps}
                keyOf={a => a.app}
                problem={a => a.warnings?.join('; ')}
                fields={[
                  { title: 'App', cell: a => <ServiceLink id={a.app} search={{ tab: 'scaling' }} /> },
                  { title: 'Asked', cell: a => size(a.asked) },
                  { title: 'Reserved', cell: a => size(a.reserved) },
                  { title: 'Used', cell: a => size(a.used) },
                  { title: 'Advised', cell: a => size(a.used && a.advised) },
                  { title: 'History', cell: a => (a.used ? span(a.historySeconds) : dash) },
                  { title: 'Reservation', cell: a => (a.fixed ? 'advice only' : (modes[a.mode] ?? a.mode)) },
                  { title: 'Actions', cell: a => (a.fixed ? dash : button(a.app, a.mode)) },
                ]}
              />
            )}
            {!id && jobs.length > 0 && (
              <Table<JobSizeAdvice>
                label="sizes of jobs"
                rows={jobs}
                keyOf={a => a.job}
                fields={[
                  { title: 'Job', cell: a => a.path },
                  { title: 'Asked', cell: a => size(a.asked) },
                  { title: 'Reserved', cell: a => size(a.reserved) },
                  { title: 'Used', cell: a => size(a.used) },
                  { title: 'Advised', cell: a => size(a.used && a.advised) },
                  { title: 'History', cell: a => (a.used ? count(a.runs, 'run') : dash) },
                  { title: 'Reservation', cell: a => (a.fixed ? 'advice only' : (modes[a.mode] ?? a.mode)) },
                  { title: 'Actions', cell: a => (a.fixed ? dash : button(a.path, a.mode)) },
                ]}
              />
            )}
            {id && apps.length === 1 && <Sentences label="Advice" of={apps[0]!.words} />}
            <p className="muted">
              Sizes are per instance. An instance can always use what it asks for, and nothing restarts when its
              reservation changes.
              {!id && jobs.length > 0 && ' A task of a job starts again if it outgrows its size on a full node.'}
            </p>
            <Refusal id="sizing" why={refused} />
            {question && <Confirm question={question} close={() => setQuestion(null)} />}
          </>
        )
      }
    </Loaded>
  )
}

export function Sentences({ label, of }: { label: string; of: readonly string[] }) {
  return (
    <ul className="suggest" aria-label={label}>
      {of.map((line, i) => (
        <li key={i}>
          <Sentence text={humane(line)} />
        </li>
      ))}
    </ul>
  )
}
