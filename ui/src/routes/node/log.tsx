// The log of a node's agent.
import { useLayoutEffect, useRef, useState } from 'react'
import { keepPreviousData, useQuery } from '@tanstack/react-query'
import * as nodes from '../../api/nodes'
import { Cli } from '../../design/cli'
import { QueryError, Refusal, Skeleton } from '../../design/feedback'
import { Filter } from '../../design/filter'
import { useRefusal } from '../../session'
import { useAddress } from '../list'
import type { PanelProps } from './panel'

const most = 1000 // lines
const every = 3000 // ms

const escaped = (text: string) => text.replaceAll(/[\\^$.*+?()[\]{}|]/g, '\\$&')

export default function NodeLog({ node: n }: PanelProps) {
  const reading = useRefusal('Reading logs', 'read', '/logs', '/')
  const [{ q = '' }, go] = useAddress()
  const grep = q && `(?i)${escaped(q)}`
  const log = useQuery({
    queryKey: ['agent log', n.id, grep],
    queryFn: ({ signal }) => nodes.log(n.id, most, grep, signal),
    enabled: !reading,
    refetchInterval: every,
    placeholderData: keepPreviousData,
  })
  const box = useRef<HTMLDivElement>(null)
  const [away, setAway] = useState(false) // the reader has scrolled up: keep the place
  useLayoutEffect(() => {
    if (!away && box.current) box.current.scrollTop = box.current.scrollHeight
  }, [log.data, away])
  if (reading) return <Refusal id="reading-log" why={reading} />
  return (
    <div className="node-panel">
      <div className="list-head">
        <Filter
          label="Search the log"
          holder="Search"
          value={q}
          change={text => {
            setAway(false)
            go({ q: text })
          }}
        />
        <span className="muted">
          {away ? 'Scroll to the end to follow new lines.' : `The newest ${most.toLocaleString('en')} lines`}
        </span>
      </div>
      {log.error && <QueryError title="Could not read the log" query={log} />}
      {!log.data ? (
        !log.error && <Skeleton rows={8} />
      ) : (
        <div
          className="node-log"
          ref={box}
          role="region"
          // eslint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- a region that scrolls must be reachable by keyboard
          tabIndex={0}
          aria-label={`Log of the agent on ${n.hostname || n.id}`}
          onScroll={e =>
            setAway(e.currentTarget.scrollHeight - e.currentTarget.scrollTop - e.currentTarget.clientHeight > 24)
          }
        >
          {log.data.length === 0 ? (
            <span className="muted">{q ? 'No line matches.' : 'Nothing has been written yet.'}</span>
          ) : (
            log.data.join('\n')
          )}
        </div>
      )}
      <Cli command={nodes.cli.log(n.id, grep)} />
    </div>
  )
}
