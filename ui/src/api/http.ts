// The client for the cluster's HTTP APIs. It turns the error formats of the three APIs into ApiError,
// which says what happened and what to do next. A 401 response ends the session.

export class ApiError extends Error {
  constructor(
    readonly status: number,
    readonly detail: string,
    readonly hint = '',
    readonly fields: { path: string; text: string }[] = [],
    readonly locked = false,
  ) {
    super(detail)
  }
}

type Body = Record<string, unknown>
let whenSignedOut = () => {}
export function onSignedOut(f: () => void) {
  whenSignedOut = f
}

const text = (v: unknown) => (typeof v === 'string' ? v : '')
const record = (v: unknown): Body => (v && typeof v === 'object' ? (v as Body) : {})
const list = (v: unknown): unknown[] => (Array.isArray(v) ? (v as unknown[]) : [])

function fieldsOf(b: Body): { path: string; text: string }[] {
  // Marathon lists error codes next to the messages; the codes are for programs.
  const words = (errors: unknown) =>
    list(errors)
      .map(text)
      .filter(e => !e.startsWith('error.'))
  const many = (rows: unknown) =>
    list(rows)
      .map(record)
      .flatMap(f => words(f.errors).map(e => ({ path: text(f.path), text: e })))
  const cosmos = list(record(b.data).errors)
    .map(record)
    .map(e => ({ path: text(record(e.instance).pointer), text: text(e.message) }))
  return [...many(b.fields), ...many(b.details), ...cosmos]
}

export async function errorOf(res: Response): Promise<ApiError> {
  let b: Body = {}
  const answer = await res.text().catch(() => '')
  try {
    b = record(JSON.parse(answer))
  } catch {
    // the files API answers with plain text
    if (res.headers.get('Content-Type')?.startsWith('text/plain')) b = { detail: answer.trim().slice(0, 500) }
  }
  const detail = text(b.detail) || text(b.message) || `The cluster responded with ${res.status} ${res.statusText}.`
  return new ApiError(
    res.status,
    detail,
    text(b.hint),
    fieldsOf(b),
    res.status === 409 && list(b.deployments).length > 0,
  )
}

// warningsOf returns the texts of the Warning headers, which the browser has joined. They are quoted as in Go.
function warningsOf(res: Response): string[] {
  const plain = (quoted: string) =>
    quoted.replaceAll(/\\(x\w{2}|u\w{4}|U\w{8}|.)/g, (_, code: string) =>
      code.length > 1 ? String.fromCodePoint(parseInt(code.slice(1), 16)) : '"\\'.includes(code) ? code : ' ',
    )
  return [
    ...new Set(
      [...(res.headers.get('Warning') ?? '').matchAll(/299 - "((?:[^"\\]|\\.)*)"/g)].map(m => plain(m[1] ?? '')),
    ),
  ]
}

// call adds to the answer of a dry run its warnings.
export async function call<T>(
  method: string,
  path: string,
  body?: unknown,
  signal?: AbortSignal,
  version?: string,
): Promise<T> {
  const headers: Record<string, string> = { Accept: 'application/json' }
  if (body !== undefined) headers['Content-Type'] = 'application/json'
  if (version !== undefined) headers['If-Match'] = `"${version}"` // refused if somebody else has changed it since
  let res: Response
  try {
    res = await fetch(path, {
      method,
      signal: signal ?? null,
      credentials: 'same-origin',
      cache: 'no-store',
      headers,
      body: body === undefined ? null : JSON.stringify(body),
    })
  } catch (e) {
    if (signal?.aborted) throw e
    throw new ApiError(
      0,
      'The cluster is not responding.',
      'check the network and whether a master is running, then try again',
    )
  }
  if (!res.ok) {
    const err = await errorOf(res)
    if (res.status === 401 && !path.startsWith('/acs/')) whenSignedOut()
    throw err
  }
  const answer = await res.text()
  const value: unknown = answer ? JSON.parse(answer) : undefined
  return (record(value).dryRun === true ? { ...record(value), warnings: warningsOf(res) } : value) as T
}

export const get = <T>(path: string, signal?: AbortSignal) => call<T>('GET', path, undefined, signal)
export const post = <T>(path: string, body: unknown, signal?: AbortSignal) => call<T>('POST', path, body, signal)

export function asError(e: unknown): ApiError {
  return e instanceof ApiError ? e : new ApiError(0, e instanceof Error ? e.message : String(e))
}

// getAll reads all pages of a list.
export async function getAll<T>(path: string, signal?: AbortSignal): Promise<T[]> {
  const out: T[] = []
  for (let cursor = ''; ;) {
    const page = await get<{ items: T[]; cursor?: string }>(
      `${path}?limit=1000&cursor=${encodeURIComponent(cursor)}`,
      signal,
    )
    out.push(...page.items)
    if (!page.cursor || page.cursor === cursor) return out
    cursor = page.cursor
  }
}
