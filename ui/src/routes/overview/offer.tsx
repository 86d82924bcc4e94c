// The buttons of cures. None acts at once: each asks first, and says what would happen.
import { useId, useState, type ReactNode } from 'react'
import { path as pathOf } from '../../api/calls'
import { get } from '../../api/http'
import type { Service } from '../../api/types'
import { Confirm, type Question } from '../../design/confirm'
import { Refusal, say } from '../../design/feedback'
import { foreseen, type Change } from '../../design/foreseen'
import { useRefusal } from '../../session'

export interface Cure {
  name: string
  lastResort?: boolean // it is never the recommended one
  dialog: (close: () => void) => ReactNode
}

export const asking = (question: Question, name = question.act): Cure => ({
  name,
  dialog: close => <Confirm question={question} close={close} />,
})

// replacing makes a question replace the deployment in progress, if there is one: that of an app in trouble does not
// end by itself. One that has begun since the question was asked needs a second answer.
export const replacing = (q: Question, s: Pick<Service, 'id' | 'deployment'>): Question =>
  s.deployment
    ? {
        ...q,
        command: q.forced ?? q.command,
        body: (
          <>
            {q.body}
            <p className="note">This replaces the deployment that is in progress.</p>
          </>
        ),
        run: async force => {
          const now = await get<Service>(`/dcos/v1/services${pathOf(s.id)}`)
          await q.run(force || now.deployment === s.deployment)
        },
      }
    : q

// previewed returns a cure whose question shows the cluster's dry run.
export const previewed = (act: string, title: string, how: { command: string; change: Change }, done: string) =>
  asking(foreseen({ act, title, command: how.command }, how.change, () => say(done)))

// Offer shows cures, the likeliest first. They need the grant to write a path. An open question stays as it was
// asked, whatever changes behind it.
export function Offer({ path, cures }: { path: string; cures: (Cure | false | null | undefined)[] }) {
  const why = useId()
  const refused = useRefusal('This', 'write', path)
  const [open, setOpen] = useState<Cure | null>(null)
  const shown = cures.filter(c => !!c)
  return (
    <>
      {shown.map((c, i) => (
        <button
          key={c.name}
          type="button"
          className={i === 0 && !c.lastResort ? 'primary' : undefined}
          disabled={refused !== ''}
          aria-describedby={refused ? why : undefined}
          onClick={() => setOpen(c)}
        >
          {c.name}
        </button>
      ))}
      {shown.length > 0 && <Refusal id={why} why={refused} />}
      {open?.dialog(() => setOpen(null))}
    </>
  )
}
