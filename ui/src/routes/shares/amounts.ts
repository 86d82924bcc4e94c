import type { Limit } from '../../api/types'
import { count, cpus, mib } from '../../format'

// amounts names the resources that are set. Only in a limit does 0 count as set.
export function amounts(r: Limit, zero = false): string {
  const part = (n: number | undefined, text: (n: number) => string) => (n || (zero && n === 0) ? [text(n)] : [])
  return [
    ...part(r.cpus, n => `${cpus(n)} CPU`),
    ...part(r.mem, mib),
    ...part(r.disk, n => `${mib(n)} disk`),
    ...part(r.gpus, n => count(n, 'GPU')),
  ].join(', ')
}
