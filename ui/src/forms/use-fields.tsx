import { useId, useState } from 'react'

// useFields returns the values of a form, and functions that draw its fields.
export function useFields<K extends string>(first: Record<K, string>) {
  const id = useId()
  const [values, set] = useState(first)
  const bound = (key: K) => ({
    id: id + key,
    value: values[key],
    onChange: (e: { target: { value: string } }) => set({ ...values, [key]: e.target.value }),
  })
  const text = (key: K, label: string, hint = '', type = 'text') => (
    <div className="field">
      <label htmlFor={id + key}>{label}</label>
      <input
        {...bound(key)}
        type={type}
        placeholder={hint}
        autoComplete={type === 'password' ? 'new-password' : 'off'}
        spellCheck={false}
      />
    </div>
  )
  const choice = (key: K, label: string, options: Record<string, string>) => (
    <div className="field">
      <label htmlFor={id + key}>{label}</label>
      <select {...bound(key)}>
        {Object.entries(options).map(([value, words]) => (
          <option key={value} value={value}>
            {words}
          </option>
        ))}
      </select>
    </div>
  )
  return [values, text, choice] as const
}
