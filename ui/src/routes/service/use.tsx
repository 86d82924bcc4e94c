// What a service uses, with marks where its definition changed.
import { useQuery } from '@tanstack/react-query'
import type { Service } from '../../api/types'
import { versions } from '../../api/usage'
import { Use } from '../use'
import type { PanelProps } from './panel'

export const useMarks = (s: Service) =>
  useQuery({
    queryKey: ['versions', s.id, s.version],
    enabled: s.kind !== 'service',
    queryFn: ({ signal }) => versions(s, signal),
  }).data

export default function ServiceUse({ service: s }: PanelProps) {
  return <Use of="app" id={s.id} marks={useMarks(s)} />
}
