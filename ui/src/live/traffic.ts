// What the stream does not carry about traffic is asked for again every few seconds.
import { useQuery } from '@tanstack/react-query'
import { routes } from '../api/traffic'
import type { Service } from '../api/types'

const every = 4000 // ms

export const usePolled = <T>(name: string, ask: (signal: AbortSignal) => Promise<T>) =>
  useQuery({ queryKey: ['traffic', name], queryFn: ({ signal }) => ask(signal), refetchInterval: every })

// useRoutesOf returns the routes of an app. An app without any gets some only with another version.
export const useRoutesOf = (s: Service) =>
  useQuery({
    queryKey: ['traffic', 'routes', s.id, s.version],
    queryFn: ({ signal }) => routes(s.id, signal),
    placeholderData: old => old,
    refetchInterval: q => (q.state.data?.total ? every : false),
  })
