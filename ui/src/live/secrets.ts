import { useQuery } from '@tanstack/react-query'
import { all } from '../api/secrets'
import { useSomewhere } from '../session'

// useSecrets returns the secrets that the user may see, and with watch asks for them again every few seconds.
export const useSecrets = (watch: boolean) =>
  useQuery({
    queryKey: ['secrets'],
    queryFn: ({ signal }) => all(signal),
    enabled: useSomewhere('read', '/secrets'),
    refetchInterval: watch && 4000,
  })
