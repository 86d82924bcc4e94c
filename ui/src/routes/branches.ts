// The rows of the tree of services, and the totals of its groups.
import type { GroupDeployment, Service } from '../api/types'
import { stateOf } from '../design/words'

export interface Branch {
  key: string // the id of a service, or that of a group with a slash at its end
  parent: string // the key of its group
  depth: number // below the root of the tree
  service?: Service
  word: string // for a group, the worst state in it
  services: number
  running: number
  instances: number
  cpus: number // of all instances that are wanted
  mem: number
}

const parentOf = (key: string) => key.slice(0, key.lastIndexOf('/', key.length - 2) + 1)
const nothing = { services: 0, running: 0, instances: 0, cpus: 0, mem: 0 }

// branchesOf returns the services below a root and their groups, in no order. all has the pods that services consist
// of. A group whose deployment runs or has failed has a row even without services. rank is lowest for the worst state.
export function branchesOf(
  root: string,
  services: readonly Service[],
  all: readonly Service[],
  deployments: readonly GroupDeployment[],
  rank: (word: string) => number,
): Branch[] {
  const rows = new Map<string, Branch>()
  const add = (key: string, word: string, more: typeof nothing, service?: Service) => {
    if (!key.startsWith(root)) return
    for (let at = key; at.length > root.length; at = parentOf(at)) {
      let b = rows.get(at)
      if (!b) {
        const parent = parentOf(at)
        b = { key: at, parent, depth: parent.slice(root.length).split('/').length - 1, word, ...nothing }
        if (service && at === key) b.service = service
        rows.set(at, b)
      }
      if (rank(word) < rank(b.word)) b.word = word
      b.services += more.services
      b.running += more.running
      b.instances += more.instances
      b.cpus += more.cpus
      b.mem += more.mem
    }
  }
  const sizes = sizesOf(all)
  for (const s of services)
    add(
      s.id,
      stateOf(s),
      { ...nothing, services: 1, running: s.running, instances: s.instances, ...sizes.get(s.id) },
      s,
    )
  for (const d of deployments)
    add(d.group.replace(/\/?$/, '/'), d.state === 'running' ? 'deploying' : 'failed', nothing)
  return [...rows.values()]
}

// sizesOf returns what each service asks for in all. That of pods counts for the service that they belong to.
function sizesOf(all: readonly Service[]): Map<string, { cpus: number; mem: number }> {
  const out = new Map<string, { cpus: number; mem: number }>()
  for (const s of all) {
    const id = s.service ?? s.id,
      { cpus = 0, mem = 0 } = out.get(id) ?? {}
    out.set(id, { cpus: cpus + s.need.cpus * s.instances, mem: mem + s.need.mem * s.instances })
  }
  return out
}

// unfolded returns the rows that can be seen, each group followed by its members. Siblings keep their order.
export function unfolded(root: string, sorted: readonly Branch[], folded: ReadonlySet<string>): Branch[] {
  const members = new Map<string, Branch[]>()
  for (const b of sorted) {
    const siblings = members.get(b.parent)
    if (siblings) siblings.push(b)
    else members.set(b.parent, [b])
  }
  const out: Branch[] = []
  const walk = (key: string) => {
    for (const b of members.get(key) ?? []) {
      out.push(b)
      if (!b.service && !folded.has(b.key)) walk(b.key)
    }
  }
  walk(root)
  return out
}

// groupsOf returns the groups that some paths are in, without the root.
export function groupsOf(paths: readonly string[]): string[] {
  const out = new Set<string>()
  for (const path of paths) for (let at = parentOf(path); at.length > 1; at = parentOf(at)) out.add(at.slice(0, -1))
  return [...out]
}
