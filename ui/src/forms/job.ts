// The fields of a job's definition that the form shows. Each function returns a new definition, and leaves what it
// does not know as it is.
import { at } from './app'
import type { Doc } from './document'
import { put } from './schema'

const imagePath = (d: Doc) => (at(d, 'run', 'ucr') ? ['run', 'ucr', 'image', 'id'] : ['run', 'docker', 'image'])

export const imageOf = (d: Doc) => at(d, ...imagePath(d))
export const setImage = (d: Doc, image: string) =>
  image ? put(d, imagePath(d), image) : put(d, imagePath(d).slice(0, 2), undefined)

const schedules = (d: Doc) => (Array.isArray(d.schedules) ? (d.schedules as Doc[]) : [])

// scheduleOf returns the first schedule, the only one that the form shows.
export const scheduleOf = (d: Doc): Doc | undefined => schedules(d)[0]

// setSchedule changes fields of the first schedule. A new one has the given time zone; an empty cron removes it.
export function setSchedule(d: Doc, fields: Doc, timezone: string): Doc {
  const [first = { id: 'default', timezone }, ...rest] = schedules(d)
  return { ...d, schedules: fields.cron === '' ? rest : [{ ...first, ...fields }, ...rest] }
}

// setRetries limits how often a failed task is started again. Without a number, a job that retries until a deadline
// goes on doing so.
export function setRetries(d: Doc, n: number | undefined): Doc {
  const until = n === undefined && at(d, 'run', 'restart', 'activeDeadlineSeconds')
  const out = put(d, ['run', 'restart', 'maxRetries'], n || undefined)
  return until ? out : put(out, ['run', 'restart', 'policy'], n ? 'ON_FAILURE' : 'NEVER')
}
