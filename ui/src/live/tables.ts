// Tables holds the state of the cluster as received from the stream, one table per topic.
import { type Frame, type Rows, type Topic, topics } from '../api/types'

export type Table<T extends Topic> = ReadonlyMap<string, Rows[T]>

const keyOf: { [T in Topic]: (row: Rows[T]) => string } = {
  cluster: () => 'cluster',
  nodes: r => r.id,
  services: r => r.id,
  tasks: r => r.id,
  packages: r => r.app,
  deployments: r => r.id,
  jobs: r => r.id,
}

export class Tables {
  private maps = new Map<Topic, Map<string, unknown>>(topics.map(t => [t, new Map()]))
  private arrays = new Map<Topic, readonly unknown[]>()
  private began = new Set<Topic>()
  private refused = new Map<Topic, string>()

  // complete reports whether every topic has been received or denied.
  get complete(): boolean {
    return topics.every(t => this.begun(t))
  }

  begun(topic: Topic): boolean {
    return this.began.has(topic) || this.refused.has(topic)
  }

  // denied returns why the user has no access to a topic, or "".
  denied(topic: Topic): string {
    return this.refused.get(topic) ?? ''
  }

  deny(topic: Topic, why: string) {
    this.maps.get(topic)!.clear()
    this.arrays.delete(topic)
    this.began.delete(topic)
    this.refused.set(topic, why)
  }

  // apply applies one frame and returns the topic that it changed. It ignores unknown topics and
  // operations, which a newer master may send.
  apply(f: Frame): Topic | undefined {
    const topic = topics.find(t => t === f.topic)
    if (!topic) return undefined // ping, or reset, which is followed by a snapshot of every topic
    const map = this.maps.get(topic)!
    switch (f.op) {
      case 'snapshot':
        map.clear()
        this.began.add(topic)
        this.refused.delete(topic)
        this.addAll(topic, map, f.data)
        break
      case 'append':
        this.addAll(topic, map, f.data)
        break
      case 'upsert':
        if (!f.key || !f.data) return undefined
        map.set(f.key, f.data)
        break
      case 'delete':
        if (!f.key || !map.delete(f.key)) return undefined
        break
      case 'denied':
        this.deny(topic, f.text ?? '')
        break
      default:
        return undefined
    }
    this.arrays.delete(topic)
    return topic
  }

  private addAll<T extends Topic>(topic: T, map: Map<string, unknown>, data: unknown) {
    if (!Array.isArray(data)) return
    for (const row of data as Rows[T][]) map.set(keyOf[topic](row), row)
  }

  // rows returns the rows of a topic, as the same array until one of them changes.
  rows<T extends Topic>(topic: T): readonly Rows[T][] {
    let rows = this.arrays.get(topic)
    if (!rows) this.arrays.set(topic, (rows = [...this.maps.get(topic)!.values()]))
    return rows as readonly Rows[T][]
  }

  clear() {
    for (const m of this.maps.values()) m.clear()
    this.arrays.clear()
    this.began.clear()
    this.refused.clear()
  }
}
