// The deployments of groups, also those that have ended. They are asked for again when the stream shows that one moves.
import { useMemo } from 'react'
import { useQuery } from '@tanstack/react-query'
import { deployments } from '../api/groups'
import type { GroupDeployment } from '../api/types'
import { useRefusal } from '../session'
import { useTopic } from './live'

export function useGroupDeployments() {
  const running = useTopic('deployments').flatMap(d => (d.group ? [d.id, d.currentStep] : []))
  return useQuery({
    queryKey: ['groups', 'deployments', running],
    queryFn: ({ signal }) => deployments(signal),
    enabled: useRefusal('Reading groups', 'read', '/apps') === '',
    placeholderData: old => old,
    refetchInterval: 10_000, // one may begin and end between two frames
  })
}

// useTroubledGroups returns the last deployment of each group, if it is under way or has failed.
export function useTroubledGroups(): GroupDeployment[] {
  const all = useGroupDeployments().data
  return useMemo(() => {
    const seen = new Set<string>()
    return (all ?? []).filter(d => {
      const last = !seen.has(d.group)
      seen.add(d.group)
      return d.state === 'running' || (last && d.state === 'failed')
    })
  }, [all])
}
