// A session with a program that runs beside a task, over the WebSocket that `dcos task exec` uses.
import { quote } from './calls'
import { asError, get, type ApiError } from './http'
import type { ConsoleControl, ConsoleEnd, ConsoleSize, ConsoleStart } from './types'

export type End = { exit: number } | { error: ApiError | null } // null: the connection was lost

export interface Shell {
  send: (data: Uint8Array<ArrayBuffer>) => void
  resize: (size: ConsoleSize) => void
  close: () => void
}

const shell = ['sh', '-c', 'command -v bash >/dev/null 2>&1 && exec bash; exec sh']
const most = 64 << 10 // bytes of input in one message

export const shellCommand = (task: string) => `dcos exec ${quote(task)}`

// openShell starts a shell. ended is called once, unless the session is closed here.
export function openShell(
  node: string,
  task: string,
  size: ConsoleSize,
  on: { open: () => void; output: (data: Uint8Array) => void; ended: (end: End) => void },
): Shell {
  const path = `/system/v1/agent/${encodeURIComponent(node)}/exec/${encodeURIComponent(task)}`
  const ws = new WebSocket(`${location.protocol === 'https:' ? 'wss' : 'ws'}://${location.host}${path}`)
  ws.binaryType = 'arraybuffer'
  let over = false,
    opened = false
  const end = (e: End) => {
    if (!over) {
      over = true
      on.ended(e)
    }
  }
  ws.onopen = () => {
    opened = true
    ws.send(
      JSON.stringify({
        command: shell,
        input: true,
        terminal: size,
        env: { TERM: 'xterm-256color' },
      } satisfies ConsoleStart),
    )
    on.open()
  }
  ws.onmessage = (m: MessageEvent<string | ArrayBuffer>) => {
    if (typeof m.data !== 'string') {
      on.output(new Uint8Array(m.data, 1))
      return
    } // after the number of the stream
    const said = JSON.parse(m.data) as ConsoleEnd
    if (said.problem)
      end({ error: asError(new Error([said.problem.detail, said.problem.hint].filter(Boolean).join('; '))) })
    else if (said.exit !== undefined) end({ exit: said.exit })
  }
  ws.onclose = () => {
    if (over || opened) {
      end({ error: null })
      return
    }
    // Browsers do not tell why a WebSocket was refused. An ordinary request is refused for the same
    // reason, or with 422 because the route wants a WebSocket.
    get(path).then(
      () => end({ error: null }),
      (e: unknown) => end({ error: asError(e).status === 422 ? null : asError(e) }),
    )
  }
  const send = (data: string | Uint8Array<ArrayBuffer>) => {
    if (ws.readyState === WebSocket.OPEN) ws.send(data)
  }
  return {
    send: data => {
      for (let i = 0; i < data.length; i += most) send(data.subarray(i, i + most))
    },
    resize: s => send(JSON.stringify({ size: s } satisfies ConsoleControl)),
    close: () => {
      over = true
      if (ws.readyState === WebSocket.CONNECTING)
        ws.onopen = () => ws.close() // browsers complain if it is closed before
      else ws.close()
    },
  }
}
