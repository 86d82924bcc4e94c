import { useState, type ReactNode } from 'react'
import { Confirm } from '../../design/confirm'
import { Refusal } from '../../design/feedback'
import { foreseen, type Change } from '../../design/foreseen'
import { useRefusal } from '../../session'

// useActs returns buttons that need a grant, and what they show.
export function useActs(doing: string, path: string, refetch: () => unknown) {
  const refusal = useRefusal(doing, 'write', path)
  const [dialog, show] = useState<ReactNode>()
  const close = () => {
    show(undefined)
    refetch()
  }
  const button = (text: string, opens: ReactNode) => (
    <button
      type="button"
      disabled={refusal !== ''}
      aria-describedby={refusal ? path : undefined}
      onClick={() => show(opens)}
    >
      {text}
    </button>
  )
  const ask = (act: string, { command, change }: { command: string; change: Change }) =>
    button(act, <Confirm close={close} question={foreseen({ title: `${act}?`, act, command }, change, close)} />)
  const shown = (
    <>
      <Refusal id={path} why={refusal} />
      {dialog}
    </>
  )
  return { button, ask, close, shown }
}
