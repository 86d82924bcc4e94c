// Empty states, errors, loading placeholders and notifications.
import { useEffect, useRef, useState, useSyncExternalStore, type ReactNode } from 'react'
import { asError, type ApiError } from '../api/http'
import { Cli } from './cli'

export function Empty({ title, children, command }: { title: string; children?: ReactNode; command?: string }) {
  return (
    <div className="empty">
      <h2>{title}</h2>
      <div className="muted">{children}</div>
      {command && <Cli command={command} />}
    </div>
  )
}

// None stands in for the rows of a section that has none. Empty is for a whole screen or tab.
export function None({ children }: { children: ReactNode }) {
  return <p className="no-rows">{children}</p>
}

// Denied replaces content that the user has no permission to see.
export function Denied({ what, why }: { what: string; why: string }) {
  return <Empty title={`You do not have access to ${what}`}>{why.replace(/\.?$/, '.')}</Empty>
}

// Placeholder stands for the page of something that is still loading, or that the user is denied.
export function Placeholder({ title, what, denied }: { title: string; what: string; denied: string | undefined }) {
  return (
    <div className="screen">
      <h1>{title}</h1>
      {denied ? <Denied what={what} why={denied} /> : <Skeleton rows={8} />}
    </div>
  )
}

// Refusal explains why buttons are disabled. They refer to it with aria-describedby.
export function Refusal({ id, why }: { id: string; why: string }) {
  return why ? (
    <p id={id} className="refusal">
      {why}
    </p>
  ) : null
}

export function ErrorBox({
  title,
  error,
  retry,
}: {
  title: string
  error: ApiError
  retry?: (() => void) | undefined
}) {
  return (
    <div className="problem" role="alert">
      <strong>{title}</strong>
      <span>{error.detail}</span>
      {error.fields.length > 0 && (
        <ul>
          {error.fields.map(f => (
            <li key={f.path + f.text}>
              <code>{f.path || '/'}</code> {f.text}
            </li>
          ))}
        </ul>
      )}
      {error.hint && <span className="muted">Next: {error.hint}.</span>}
      {retry && (
        <div>
          <button type="button" onClick={retry}>
            Try again
          </button>
        </div>
      )}
    </div>
  )
}

// QueryError shows why a query has failed, and offers to repeat it.
export function QueryError({ title, query }: { title: string; query: { error: unknown; refetch: () => unknown } }) {
  return <ErrorBox title={title} error={asError(query.error)} retry={() => void query.refetch()} />
}

// Skeleton is a placeholder for rows that are loading. It appears after 150 ms.
export function Skeleton({ rows = 4 }: { rows?: number }) {
  const [slow, setSlow] = useState(false)
  useEffect(() => {
    const t = setTimeout(() => setSlow(true), 150)
    return () => clearTimeout(t)
  }, [])
  return (
    <div className="skeleton" role="status" aria-busy="true" aria-label="Loading">
      {slow && Array.from({ length: rows }, (_, i) => <span key={i} />)}
    </div>
  )
}

interface Toast {
  id: number
  text: string
  link?: { href: string; text: string }
}
let toasts: readonly Toast[] = []
let last = 0
const listeners = new Set<() => void>()
const publish = (next: readonly Toast[]) => {
  toasts = next
  listeners.forEach(f => f())
}

export function say(text: string, link?: { href: string; text: string }) {
  const toast: Toast = link ? { id: ++last, text, link } : { id: ++last, text }
  publish([...toasts.slice(-1), toast])
  setTimeout(() => publish(toasts.filter(t => t.id !== toast.id)), 6000)
}

export const clearToasts = () => publish([])

export function Toasts() {
  const shown = useSyncExternalStore(
    f => {
      listeners.add(f)
      return () => {
        listeners.delete(f)
      }
    },
    () => toasts,
  )
  const box = useRef<HTMLDivElement>(null)
  useEffect(() => {
    const el = box.current
    if (!el || shown.length === 0) return
    // move to the other end of the screen rather than cover the keyboard's focus
    const dodge = () => {
      const focus = document.querySelector(':focus-visible')
      if (!focus || el.contains(focus)) return
      const f = focus.getBoundingClientRect(),
        t = el.getBoundingClientRect()
      if (f.left < t.right && f.right > t.left && f.top < t.bottom && f.bottom > t.top)
        el.classList.toggle('high', f.top > innerHeight / 2)
    }
    addEventListener('keyup', dodge)
    return () => {
      removeEventListener('keyup', dodge)
      el.classList.remove('high')
    }
  }, [shown])
  return (
    <div ref={box} className="toasts" role="status" aria-live="polite">
      {shown.map(t => (
        <div key={t.id} className="toast">
          <span>{t.text}</span>
          {t.link && <a href={t.link.href}>{t.link.text}</a>}
          <button
            type="button"
            className="plain"
            aria-label="Dismiss"
            onClick={() => publish(toasts.filter(x => x.id !== t.id))}
          >
            ×
          </button>
        </div>
      ))}
    </div>
  )
}

// Code shows a JSON document in a region that can be scrolled with the keyboard.
export function Code({ label, value }: { label: string; value: unknown }) {
  return (
    // eslint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- a region that scrolls must be reachable by keyboard
    <pre role="region" tabIndex={0} aria-label={label}>
      {JSON.stringify(value, null, 2)}
    </pre>
  )
}
