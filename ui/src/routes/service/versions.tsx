// The versions of a definition: when each was made, by whom, and what it changed.
import { useQueries, useQuery, type UseQueryOptions } from '@tanstack/react-query'
import * as apps from '../../api/apps'
import type { Service } from '../../api/types'
import { Ago } from '../../design/ago'
import { QueryError } from '../../design/feedback'
import { differences, type Doc } from '../../forms/document'
import { useRefusal } from '../../session'
import { titleOf } from './names'

// readDefinition is the query for one version, which never changes.
export const readDefinition = (s: Service, version: string): UseQueryOptions<Doc> => ({
  queryKey: ['definition', s.id, version],
  queryFn: ({ signal }) => apps.definition(s, version, signal),
  staleTime: Infinity,
})

export function useVersions(s: Service) {
  return useQuery({
    queryKey: ['version list', s.id, s.version],
    queryFn: ({ signal }) => apps.versions(s, signal),
    placeholderData: old => old,
  })
}

export const useAuthors = (s: Service) =>
  useQuery({
    queryKey: ['authors', s.id, s.version],
    enabled: !useRefusal('Seeing who changed an app', 'read', '/cluster'),
    queryFn: ({ signal }) => apps.authors(s.id, signal),
    placeholderData: old => old,
  })

const explained = 12 // versions whose changes are shown; each is a request
const named = 3 // changed fields that are named

// changesIn names the fields that differ between two versions.
export function changesIn(before: Doc | undefined, after: Doc | undefined): string {
  if (!before || !after) return ''
  const fields = [...new Set(differences(before, after).map(c => titleOf(c.field.split(/[.[]/)[0]!)))]
  return fields.slice(0, named).join(', ') + (fields.length > named ? ` and ${fields.length - named} more` : '')
}

export function Versions({
  service: s,
  chosen,
  choose,
}: {
  service: Service
  chosen: string
  choose: (version: string) => void
}) {
  const all = useVersions(s)
  const authors = useAuthors(s)
  const list = all.data ?? []
  const docs = useQueries({ queries: list.slice(0, explained + 1).map(v => readDefinition(s, v)) })
  return (
    <nav className="versions" aria-label="Versions">
      <h2>Versions</h2>
      {all.error && <QueryError title="Could not load the versions" query={all} />}
      <ul>
        {list.map((version, i) => (
          <li key={version}>
            <button type="button" className="plain" aria-current={version === chosen} onClick={() => choose(version)}>
              <span>
                <Ago at={version} />
                {version === s.version && <span className="tag">now</span>}
              </span>
              <small className="muted">
                {[
                  authors.data?.get(version),
                  i === list.length - 1 ? 'oldest' : changesIn(docs[i + 1]?.data, docs[i]?.data),
                ]
                  .filter(Boolean)
                  .join(' · ')}
              </small>
            </button>
          </li>
        ))}
      </ul>
    </nav>
  )
}
