// The tokens with which programs act as a user.
import { useState } from 'react'
import { useQuery } from '@tanstack/react-query'
import { accessTokens, createAccessToken, peopleCli, revokeAccessToken } from '../../api/people'
import type { AccessToken } from '../../api/types'
import { Cli } from '../../design/cli'
import { Confirm, type Question } from '../../design/confirm'
import { Dialog } from '../../design/dialog'
import { QueryError, say, Skeleton } from '../../design/feedback'
import { useRefusal } from '../../session'
import { inWords, parseGrants } from './access'
import { GrantLines, Name, useChanged } from './fields'

const life = (k: AccessToken) =>
  k.state !== 'valid' ? k.state : k.expiresAt ? `until ${k.expiresAt.slice(0, 10)}` : 'never expires'

export function AccessTokens({ self, find }: { self: string; find: string }) {
  const found = useQuery({ queryKey: ['users', 'tokens', self], queryFn: ({ signal }) => accessTokens(signal) })
  const manages = !useRefusal('Changing users', 'write', '/users')
  const [adding, setAdding] = useState(false)
  const [made, setMade] = useState<AccessToken | null>(null)
  const [question, setQuestion] = useState<Question | null>(null)
  const changed = useChanged()
  const revoking = (k: AccessToken): Question => ({
    title: `Revoke the token ${k.name} of ${k.user}?`,
    act: 'Revoke',
    danger: true,
    command: peopleCli.revokeAccess(k.id),
    body: <p>Programs that use it are refused from now on. This cannot be undone.</p>,
    run: async () => {
      await revokeAccessToken(k.id)
      changed()
      say('The token was revoked.')
    },
  })
  return (
    <section className="card" aria-labelledby="access-tokens">
      <div className="people-head">
        <h2 id="access-tokens">Access tokens</h2>
        <button type="button" onClick={() => setAdding(true)}>
          New token
        </button>
      </div>
      {found.isError && <QueryError title="Could not load the tokens" query={found} />}
      {found.isPending && <Skeleton rows={2} />}
      {found.data?.items.length === 0 && <p className="muted">No tokens yet. CI and Prometheus log in with one.</p>}
      <ul className="rows">
        {found.data?.items
          .filter(k => `${k.name} ${k.user}`.toLowerCase().includes(find))
          .map(k => (
            <li key={k.id}>
              <b className="person">{k.name}</b>
              <span className="muted access">
                as {k.user}: {inWords(k.scope)}
              </span>
              <span className="muted since">{life(k)}</span>
              {(manages || k.user === self) && (
                <span className="acts">
                  <button
                    type="button"
                    className="plain"
                    aria-label={`Revoke ${k.name} of ${k.user}`}
                    onClick={() => setQuestion(revoking(k))}
                  >
                    Revoke
                  </button>
                </span>
              )}
            </li>
          ))}
      </ul>
      {adding && <NewToken self={self} manages={manages} made={setMade} close={() => setAdding(false)} />}
      {made && !adding && (
        <Dialog title={`The token ${made.name}`} close={() => setMade(null)} submit={() => setMade(null)}>
          <p>
            Copy it now: it will not be shown again. Programs send it as a bearer token.
            {made.user.startsWith('sso:') && ' It works only while the sign-on provider keeps your session.'}
          </p>
          <Cli command={`export DCOS_ACS_TOKEN=${made.token ?? ''}`} />
          <div className="buttons">
            <button type="submit">Done</button>
          </div>
        </Dialog>
      )}
      {question && <Confirm question={question} close={() => setQuestion(null)} />}
    </section>
  )
}

function NewToken(p: { self: string; manages: boolean; made: (k: AccessToken) => void; close: () => void }) {
  const [name, setName] = useState('')
  const [user, setUser] = useState(p.self)
  const [text, setText] = useState('')
  const [days, setDays] = useState('90')
  const changed = useChanged()
  const scope = parseGrants(text) ?? []
  const question: Question = {
    title: 'New token',
    act: 'Create',
    blocked: !name || !user || scope.length === 0 || !/^[1-9]\d{0,3}$/.test(days),
    command: peopleCli.access(name, user, scope, days),
    body: (
      <div>
        <Name label="Name" value={name} change={setName} />
        {p.manages && <Name label="Acts as" value={user} change={setUser} />}
        <GrantLines label="Scope" who="The program" value={text} change={setText} />
        <Name label="Days until it expires" value={days} change={setDays} />
      </div>
    ),
    run: async () => {
      p.made(await createAccessToken(name, user, scope, Number(days)))
      changed()
    },
  }
  return <Confirm question={question} close={p.close} />
}
