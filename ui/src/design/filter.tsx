import { useId } from 'react'
import { Icon } from './icons'

interface Props {
  label: string // for screen readers only
  holder: string
  value: string
  change: (next: string) => void
  wrong?: boolean
}

// Filter is the search field above a list or a log.
export function Filter({ label, holder, value, change, wrong }: Props) {
  const id = useId()
  return (
    <span className="filter">
      <Icon name="search" />
      <label htmlFor={id} className="hidden">
        {label}
      </label>
      <input
        id={id}
        type="search"
        placeholder={holder}
        value={value}
        onChange={e => change(e.target.value)}
        spellCheck={false}
        autoComplete="off"
        aria-invalid={wrong}
      />
    </span>
  )
}
