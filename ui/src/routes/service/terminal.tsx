// A shell in one instance of a service.
import { None, Refusal } from '../../design/feedback'
import { useRefusal } from '../../session'
import { Terminal } from '../terminal/terminal'
import { usePicked } from './pick'
import type { PanelProps } from './panel'

export function ServiceTerminal({ service: s }: PanelProps) {
  const { task, id, field } = usePicked(s.id, false)
  const refused = useRefusal('Opening a terminal', 'exec', '/apps', s.id)
  if (refused) return <Refusal id="terminal" why={refused} />
  if (task?.node)
    return (
      <Terminal node={task.node} task={id}>
        {field}
      </Terminal>
    )
  return (
    <None>
      {id ? 'This instance is gone.' : 'No instance is running. A terminal needs a running one.'} {id && field}
    </None>
  )
}
