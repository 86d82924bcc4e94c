// Reads the logs of several tasks, which the cluster merges by time.
import { quote } from './calls'
import { ApiError, errorOf } from './http'
import type { LogEntry } from './types'

export type Stream = 'all' | 'stdout' | 'stderr'

export interface LogQuery {
  app?: string // its instances, also those that start later
  group?: string // the same for all apps in it
  ended?: boolean // and those that have ended
  tasks?: readonly string[]
  stream: Stream
  grep?: string
  since?: string
}

// mostLogs is how many logs the cluster merges in one answer. stdout and stderr are two.
export const mostLogs = 64

const path = (q: LogQuery, more: Record<string, string>) => {
  const p = new URLSearchParams({ stream: q.stream, ...more })
  if (q.app) p.set('app', q.app)
  if (q.group) p.set('group', q.group)
  if (q.ended) p.set('ended', 'true')
  for (const t of q.tasks ?? []) p.append('task', t)
  if (q.grep) p.set('grep', q.grep)
  if (q.since) p.set('since', q.since)
  return `/dcos/v1/logs?${p.toString()}`
}

export const downloadPath = (q: LogQuery) => path(q, { download: 'true' })

async function open(
  url: string,
  headers: Record<string, string>,
  signal: AbortSignal,
): Promise<ReadableStreamDefaultReader<string>> {
  let res: Response
  try {
    res = await fetch(url, { headers, signal, cache: 'no-store' })
  } catch (e) {
    if (signal.aborted) throw e
    throw new ApiError(0, 'The cluster is not responding.')
  }
  if (!res.ok || !res.body) throw await errorOf(res)
  return res.body.pipeThrough(new TextDecoderStream()).getReader()
}

// linesOf calls each with the complete lines of every chunk that arrives.
async function linesOf(from: ReadableStreamDefaultReader<string>, each: (lines: string[]) => void) {
  let rest = ''
  for (;;) {
    const { value, done } = await from.read()
    if (done) return
    const lines = (rest + value).split('\n')
    rest = lines.pop()!
    each(lines)
  }
}

export interface Follower {
  got: (entries: LogEntry[]) => void
  place: (id: string) => void // where to continue after the connection was lost
  caughtUp: () => void // what was written before has been sent
}

// followLogs passes on the newest lines and then new ones, until the connection ends. last is the last id
// that place has received.
export async function followLogs(q: LogQuery, lines: number, last: string, signal: AbortSignal, to: Follower) {
  const headers: Record<string, string> = { Accept: 'text/event-stream' }
  if (last) headers['Last-Event-ID'] = last
  const reader = await open(path(q, { lines: String(lines) }), headers, signal)
  let id = ''
  await linesOf(reader, all => {
    const entries: LogEntry[] = []
    for (const l of all) {
      if (l.startsWith('data: ')) entries.push(JSON.parse(l.slice(6)) as LogEntry)
      else if (l.startsWith('id: ')) id = l.slice(4)
      else if (l === ': caught up' || l === ': alive') to.caughtUp()
    }
    if (entries.length > 0) to.got(entries)
    if (id) to.place(id)
  })
}

// olderLogs returns the last lines up to a time in milliseconds.
export async function olderLogs(q: LogQuery, lines: number, until: number, signal: AbortSignal): Promise<LogEntry[]> {
  const out: LogEntry[] = []
  await linesOf(
    await open(path(q, { lines: String(lines), until: new Date(until).toISOString() }), {}, signal),
    all => {
      for (const l of all) if (l) out.push(JSON.parse(l) as LogEntry)
    },
  )
  return out
}

// logCommand returns the command that shows the same log.
export function logCommand(q: LogQuery): string {
  return [
    'dcos logs --follow',
    quote(q.app ?? q.group ?? q.tasks?.[0] ?? ''),
    q.stream !== 'all' && `--stream ${q.stream}`,
    q.grep && `--grep ${quote(q.grep)}`,
    q.since && `--since ${q.since.replace(/^-/, '')}`,
  ]
    .filter(Boolean)
    .join(' ')
}
