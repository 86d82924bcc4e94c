import { useEffect, useId, useRef, useState, type ReactNode } from 'react'
import { asError, type ApiError } from '../api/http'
import { Cli } from './cli'
import { Dialog } from './dialog'
import { ErrorBox } from './feedback'

export interface Question {
  title: string
  body: ReactNode
  act: string // the text of the button
  danger?: boolean
  blocked?: boolean // something in the body has to be filled in first
  typed?: string // the text that the user has to type first
  command: string
  forced?: string // the command that replaces a running deployment
  run: (force: boolean) => Promise<void>
}

// Confirm asks for confirmation. It closes when the cluster has accepted the change, and shows the error otherwise.
export function Confirm({ question: q, close }: { question: Question; close: () => void }) {
  const field = useId()
  const [typed, setTyped] = useState('')
  const confirmed = !q.blocked && (!q.typed || typed.trim().replace(/^\//, '') === q.typed) // screens show services with a slash
  const [busy, setBusy] = useState(false)
  const [error, setError] = useState<ApiError | null>(null)
  const cancel = useRef<HTMLButtonElement>(null),
    typing = Boolean(q.typed) || q.blocked !== undefined
  useEffect(() => {
    if (!typing) cancel.current?.focus()
  }, [typing]) // the dialog itself would choose the first of its controls
  const force = error?.locked ?? false

  const go = async () => {
    setBusy(true)
    try {
      await q.run(force)
      close()
    } catch (e) {
      setError(asError(e))
    } finally {
      setBusy(false)
    }
  }
  return (
    <Dialog
      title={q.title}
      close={close}
      submit={() => {
        if (!busy && confirmed) void go()
      }}
    >
      <div>{q.body}</div>
      {q.typed && (
        <div className="field">
          <label htmlFor={field}>
            Type <b>{q.typed}</b> to confirm
          </label>
          <input
            id={field}
            value={typed}
            onChange={e => setTyped(e.target.value)}
            autoComplete="off"
            spellCheck={false}
          />
        </div>
      )}
      {error && !force && <ErrorBox title="The request failed" error={error} />}
      {force && (
        <div className="problem warn" role="alert">
          <strong>A deployment is in progress</strong>
          <span>Replace it with this change, or wait until it finishes.</span>
        </div>
      )}
      <Cli command={force && q.forced ? q.forced : q.command} />
      <div className="buttons">
        <button type="button" ref={cancel} onClick={close}>
          Cancel
        </button>
        <button type="submit" className={q.danger ? 'danger' : 'primary'} disabled={busy || !confirmed}>
          {busy ? 'Sending…' : force ? `${q.act} and replace it` : q.act}
        </button>
      </div>
    </Dialog>
  )
}
