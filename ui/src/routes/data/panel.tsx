// What a service keeps: its backups and its volumes.
import { useQuery } from '@tanstack/react-query'
import * as data from '../../api/data'
import { Loaded } from '../../design/sheet'
import type { PanelProps } from '../service/panel'
import { Backups } from './backups'
import { NetworkVolumes } from './network'
import { VolumeTable } from './volumes'

export default function Data({ service: s }: PanelProps) {
  const all = useQuery({ queryKey: ['volumes'], queryFn: data.volumes, refetchInterval: 3000 })
  const own = (app = '') => (s.kind === 'service' ? app.startsWith(`${s.id}/`) : app === s.id)
  return (
    <div className="data">
      <Backups id={s.id} />
      <Loaded what="volumes" query={all}>
        {rows => <VolumeTable rows={rows.filter(v => own(v.app))} none="No persistent volumes." />}
      </Loaded>
      <NetworkVolumes only={v => own(v.app)} />
    </div>
  )
}
