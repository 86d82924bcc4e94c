// Network volumes, which drivers mount wherever their tasks run.
import { useQuery } from '@tanstack/react-query'
import { get } from '../../api/http'
import type { NetworkVolume } from '../../api/types'
import { Cli } from '../../design/cli'
import { dash, Loaded, Table } from '../../design/sheet'
import { ServiceLink } from '../links'

const states: Record<string, string> = {
  attached: 'in use',
  free: 'not in use',
  waiting: 'its task waits',
  away: 'on a lost node',
}

export function NetworkVolumes({ only }: { only: (v: NetworkVolume) => boolean }) {
  const all = useQuery({
    queryKey: ['network volumes'],
    queryFn: ({ signal }) => get<{ items: NetworkVolume[] }>('/dcos/v1/network-volumes?limit=5000', signal),
    select: ({ items }) => items.filter(only),
    refetchInterval: 5000,
  })
  if (all.isPending) return null // most clusters have none
  return (
    <Loaded what="network volumes" query={all}>
      {rows =>
        rows.length > 0 && (
          <section aria-label="Network volumes">
            <h2>Network volumes</h2>
            <Table
              label="network volumes"
              rows={rows}
              keyOf={v => `${v.id} ${v.app}`}
              problem={v => v.why}
              fields={[
                { title: 'App', cell: v => <ServiceLink id={v.app} /> },
                { title: 'Volume', cell: v => <bdi>{v.id}</bdi> },
                { title: 'Writers', cell: v => (v.shared ? 'many' : 'one') },
                { title: 'Nodes', cell: v => v.hostnames?.join(', ') ?? dash },
                { title: 'State', cell: v => states[v.state] ?? v.state },
              ]}
            />
            <Cli command="dcos volume network" />
          </section>
        )
      }
    </Loaded>
  )
}
