// A definition in readable groups. Values that nobody chose are folded away.
import { textOf, Value } from '../../design/diff'
import { cpus, mib } from '../../format'
import { differences, type Change, type Doc } from '../../forms/document'
import { nameOf } from './names'

const groups: [title: string, fields: string[]][] = [
  ['What runs', ['cmd', 'args', 'container', 'containers', 'user', 'fetch', 'tty']],
  [
    'Size',
    [
      'instances',
      'scaling',
      'cpus',
      'mem',
      'disk',
      'gpus',
      'gpuShare',
      'gpuModel',
      'gpuMem',
      'resourceLimits',
      'everyNode',
    ],
  ],
  ['Network', ['routes', 'networks', 'portDefinitions', 'requirePorts']],
  ['Health', ['healthChecks', 'readinessChecks', 'check']],
  ['Environment', ['env', 'environment', 'secrets', 'files']],
  ['Placement', ['constraints', 'role', 'acceptedResourceRoles', 'residency', 'volumes']],
  ['Labels', ['labels']],
]

// What the cluster fills in if the author leaves it out.
const usual: Doc = {
  disk: 0,
  gpus: 0,
  executor: '',
  role: '*',
  networks: [{ mode: 'host' }],
  requirePorts: false,
  backoffSeconds: 1,
  backoffFactor: 1.15,
  maxLaunchDelaySeconds: 300,
  upgradeStrategy: { minimumHealthCapacity: 1, maximumOverCapacity: 1 },
  unreachableStrategy: { inactiveAfterSeconds: 0, expungeAfterSeconds: 0 },
  killSelection: 'YOUNGEST_FIRST',
  scheduling: {
    // of pods
    backoff: { backoff: 1, backoffFactor: 1.15, maxLaunchDelay: 300 },
    upgrade: { minimumHealthCapacity: 1, maximumOverCapacity: 1 },
    killSelection: 'YOUNGEST_FIRST',
    unreachableStrategy: { inactiveAfterSeconds: 0, expungeAfterSeconds: 0 },
  },
  executorResources: { cpus: 0.1, mem: 32, disk: 10, gpus: 0 },
}

// dull reports whether a value of a list is what most have, such as a port that nobody requires: the cluster chooses
// the ports of instances.
const dull = ({ field, after }: Change, fixedPorts: boolean) =>
  /^portDefinitions/.test(field)
    ? !fixedPorts && (field.endsWith('.port') || after === 'tcp' || after === 'default')
    : /^healthChecks/.test(field) &&
      (after === false || after === 'IPv4' || (field.endsWith('.portIndex') && after === 0))

function valueOf(field: string, v: unknown): string {
  if (field === 'mem' || field === 'disk' || /resources\.(mem|disk)$/.test(field))
    return typeof v === 'number' ? mib(v) : textOf(v)
  return field === 'cpus' && typeof v === 'number' ? cpus(v) : textOf(v)
}

function Rows({ title, rows }: { title: string; rows: { field: string; after: unknown }[] }) {
  return (
    <dl aria-label={title}>
      {rows.map(r => (
        <div key={r.field}>
          <dt>
            <bdi>{nameOf(r.field)}</bdi>
          </dt>
          <dd>
            <Value text={valueOf(r.field, r.after)} />
          </dd>
        </div>
      ))}
    </dl>
  )
}

export function Definition({ doc }: { doc: Doc }) {
  const known = new Set(groups.flatMap(([, fields]) => fields))
  const valuesOf = (f: string) =>
    differences(Array.isArray(doc[f]) ? [] : undefined, doc[f], f).filter(c => !dull(c, doc.requirePorts === true))
  const shown = (fields: string[]) => fields.filter(f => differences(usual[f], doc[f]).length > 0).flatMap(valuesOf)
  const rest = Object.keys(doc).filter(f => f !== 'id' && !known.has(f))
  const all = [...groups, ['Other', rest]] as const
  const folded = Object.keys(doc)
    .filter(f => f in usual && differences(usual[f], doc[f]).length === 0)
    .flatMap(valuesOf)
  return (
    <>
      <div className="definition">
        {all.map(([title, fields]) => {
          const rows = shown([...fields])
          return (
            rows.length > 0 && (
              <section key={title}>
                <h3>{title}</h3>
                <Rows title={title} rows={rows} />
              </section>
            )
          )
        })}
      </div>
      {folded.length > 0 && (
        <details>
          <summary>Default values</summary>
          <Rows title="Default values" rows={folded} />
        </details>
      )}
    </>
  )
}
