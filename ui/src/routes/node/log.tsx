// The log of a node's agent.
import { useId, useLayoutEffect, useRef, useState } from 'react'
import { keepPreviousData, useQuery } from '@tanstack/react-query'
import * as nodes from '../../api/nodes'
import { asError } from '../../api/http'
import { Cli } from '../../design/cli'
import { ErrorBox, Refusal, Skeleton } from '../../design/feedback'
import { Icon } from '../../design/icons'
import { useRefusal } from '../../session'
import { useAddress } from '../list'
import type { PanelProps } from './panel'

const most = 1000 // lines
const every = 3000 // ms

const escaped = (text: string) => text.replaceAll(/[\\^$.*+?()[\]{}|]/g, '\\$&')

export default function NodeLog({ node: n }: PanelProps) {
  const field = useId()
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
        <span className="filter">
          <Icon name="search" />
          <label htmlFor={field} className="hidden">
            Search the log
          </label>
          <input
            id={field}
            type="search"
            placeholder="Search"
            value={q}
            onChange={e => {
              setAway(false)
              go({ q: e.target.value })
            }}
            spellCheck={false}
            autoComplete="off"
          />
        </span>
        <span className="muted">
          {away ? 'Scroll to the end to follow new lines.' : `The newest ${most.toLocaleString('en')} lines`}
        </span>
      </div>
      {log.error && (
        <ErrorBox title="Could not read the log" error={asError(log.error)} retry={() => void log.refetch()} />
      )}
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
