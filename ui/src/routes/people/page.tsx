// Who may use the cluster, and the tokens with which machines join it.
import { useState } from 'react'
import { useQuery, useQueryClient } from '@tanstack/react-query'
import { peopleCli, removeUser, users } from '../../api/people'
import type { User } from '../../api/types'
import { Ago } from '../../design/ago'
import { Confirm, type Question } from '../../design/confirm'
import { QueryError, Refusal, say, Skeleton } from '../../design/feedback'
import { Icon } from '../../design/icons'
import { useRefusal, useSession } from '../../session'
import { grantText, inWords } from './access'
import { AccessTokens } from './access-tokens'
import { EditGrants } from './grants'
import { Groups, SignOn } from './groups'
import { Keys } from './keys'
import { NewUser } from './new-user'
import { PasswordDialog } from './password'
import { Tokens } from './tokens'
import './people.css'

export function People() {
  const refused = useRefusal('Seeing users', 'read', '/users')
  const noTokens = useRefusal('Seeing join tokens', 'read', '/tokens')
  const session = useSession()
  const [typed, setTyped] = useState('')
  if (session.state !== 'in') return null
  const me = session.user,
    find = typed.trim().toLowerCase()
  return (
    <div className="screen people">
      <div className="list-head">
        <h1>People</h1>
        <span className="grow" />
        {!refused && (
          <span className="filter">
            <Icon name="search" />
            <input
              type="search"
              aria-label="Filter people"
              placeholder="Filter"
              value={typed}
              onChange={e => setTyped(e.target.value)}
            />
          </span>
        )}
      </div>
      {refused ? (
        <section className="card" aria-labelledby="own-rights">
          <div className="people-head">
            <h2 id="own-rights">Your permissions</h2>
          </div>
          <p className="access">
            {me.id}: {summary(me)}.
          </p>
          <pre className="own-grants">{grantText(me.grants)}</pre>
          <Refusal id="seeing-users" why={refused} />
        </section>
      ) : (
        <>
          <Users find={find} />
          <Groups find={find} />
        </>
      )}
      <AccessTokens self={me.id} find={find} />
      {!refused && <SignOn />}
      {!noTokens && <Tokens />}
      <Keys />
    </div>
  )
}

const summary = (u: User) =>
  [
    u.kind === 'service' && 'service account',
    u.groups && `in ${u.groups.join(', ')}`,
    (u.grants.length > 0 || !u.groups) && inWords(u.grants),
  ]
    .filter(Boolean)
    .join('; ')

const most = 50 // users in the list

function Users({ find }: { find: string }) {
  const found = useQuery({ queryKey: ['users'], queryFn: ({ signal }) => users(signal) })
  const cache = useQueryClient()
  const session = useSession()
  const self = session.state === 'in' ? session.user.id : ''
  const changing = useRefusal('Changing users', 'write', '/users')
  const [dialog, setDialog] = useState<'new' | User | null>(null)
  const [question, setQuestion] = useState<Question | null>(null)
  const [edited, edit] = useState<User | null>(null)
  const shown = (found.data?.items ?? []).filter(u =>
    [u.id, ...(u.groups ?? [])].some(x => x.toLowerCase().includes(find)),
  )
  const changed = () => void cache.invalidateQueries({ queryKey: ['users'] })
  const removal = (u: User): Question => ({
    title: `Remove ${u.id}?`,
    act: 'Remove',
    danger: true,
    typed: u.id,
    command: peopleCli.remove(u.id),
    body: (
      <p>
        <bdi>{u.id}</bdi> is logged out everywhere and loses all tokens. What they have started keeps running.
        {u.kind === 'sso' && ' They can sign on again while they are in a linked group at the provider.'}
      </p>
    ),
    run: async () => {
      await removeUser(u.id)
      changed()
      say(`Removed ${u.id}.`)
    },
  })
  return (
    <section className="card" aria-labelledby="users">
      <div className="people-head">
        <h2 id="users">Users</h2>
        {!changing && (
          <button type="button" className="primary" onClick={() => setDialog('new')}>
            New user
          </button>
        )}
      </div>
      {found.isError && <QueryError title="Could not load the users" query={found} />}
      {found.isPending && <Skeleton rows={3} />}
      <ul className="rows">
        {shown.slice(0, most).map(u => (
          <li key={u.id}>
            <b className="person">
              <bdi>{u.id}</bdi>
              {u.id === self && <span className="muted"> (you)</span>}
            </b>
            <span className="muted access">{summary(u)}</span>
            <span className="muted since">
              <Ago at={u.createdAt} />
            </span>
            {!changing && (
              <span className="acts">
                <button type="button" className="plain" aria-label={`Permissions of ${u.id}`} onClick={() => edit(u)}>
                  Permissions
                </button>
                <button
                  type="button"
                  className="plain"
                  aria-label={`Set a password for ${u.id}`}
                  disabled={Boolean(u.kind)}
                  title={u.kind && 'This user logs in without one'}
                  onClick={() => setDialog(u)}
                >
                  Password
                </button>
                <button
                  type="button"
                  className="plain"
                  aria-label={`Remove ${u.id}`}
                  disabled={u.id === self}
                  title={u.id === self ? 'Another administrator can remove you' : undefined}
                  onClick={() => setQuestion(removal(u))}
                >
                  Remove
                </button>
              </span>
            )}
          </li>
        ))}
      </ul>
      {shown.length > most && <p className="muted">{shown.length - most} more: use the filter.</p>}
      {edited && <EditGrants user={edited} close={() => edit(null)} />}
      <Refusal id="changing-users" why={changing} />
      {dialog === 'new' && <NewUser close={() => setDialog(null)} done={changed} />}
      {dialog && dialog !== 'new' && (
        <PasswordDialog user={dialog.id} own={dialog.id === self} close={() => setDialog(null)} />
      )}
      {question && <Confirm question={question} close={() => setQuestion(null)} />}
    </section>
  )
}
