// The files of one instance of a service.
import { None, Refusal } from '../../design/feedback'
import { useRefusal } from '../../session'
import { Files } from '../files/browser'
import { useAddress } from '../list'
import { usePicked } from './pick'
import type { PanelProps } from './panel'

export function ServiceFiles({ service: s }: PanelProps) {
  const { task, id, field } = usePicked(s.id, true)
  const [{ path = '' }, go] = useAddress()
  const refused = useRefusal('Reading files', 'read', '/files', s.id)
  if (refused) return <Refusal id="files" why={refused} />
  if (task?.node)
    return (
      <Files node={task.node} task={id} path={path} open={next => go({ path: next })}>
        {field}
      </Files>
    )
  return (
    <None>
      {id
        ? 'This instance is gone, and its files with it.'
        : 'No instance has been on a node yet, so there are no files.'}{' '}
      {id && field}
    </None>
  )
}
