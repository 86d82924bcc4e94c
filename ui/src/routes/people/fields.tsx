// What the dialogs for grants, groups and tokens share.
import { useId } from 'react'
import { useQueryClient } from '@tanstack/react-query'
import { refreshUser } from '../../session'
import { inWords, parseGrants } from './access'

interface Text {
  label: string
  value: string
  change: (next: string) => void
}

export function Name({ label, value, change }: Text) {
  const id = useId()
  return (
    <div className="field">
      <label htmlFor={id}>{label}</label>
      <input
        id={id}
        value={value}
        onChange={e => change(e.target.value.trim())}
        spellCheck={false}
        autoCapitalize="none"
      />
    </div>
  )
}

export function Lines({ label, value, change, help, wrong }: Text & { help: string; wrong?: boolean }) {
  const id = useId()
  return (
    <div className="field">
      <label htmlFor={id}>{label}</label>
      <textarea
        id={id}
        rows={Math.min(10, value.split('\n').length + 1)}
        value={value}
        onChange={e => change(e.target.value)}
        aria-invalid={wrong}
        aria-describedby={`${id}-help`}
        spellCheck={false}
      />
      <p id={`${id}-help`} className={wrong ? 'field-error' : 'muted small'}>
        {help}
      </p>
    </div>
  )
}

export function GrantLines({ who, ...text }: Text & { who: string }) {
  const grants = parseGrants(text.value)
  const help = grants?.length
    ? `${who} ${inWords(grants)}.`
    : 'One per line, such as /apps=read,write. The actions are read, write, exec and full.'
  return <Lines {...text} help={help} wrong={!grants} />
}

// useChanged returns the function to call after a change, which may show in any list, and in one's own rights.
export function useChanged() {
  const cache = useQueryClient()
  return () => {
    void cache.invalidateQueries({ queryKey: ['users'] })
    void refreshUser()
  }
}
