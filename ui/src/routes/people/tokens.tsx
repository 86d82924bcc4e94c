// Join tokens, with which new machines join the cluster.
import { useState } from 'react'
import { useMutation, useQuery, useQueryClient } from '@tanstack/react-query'
import { asError } from '../../api/http'
import { createToken, peopleCli, removeToken, tokens } from '../../api/people'
import { Ago } from '../../design/ago'
import { Choice } from '../../design/choice'
import { Cli } from '../../design/cli'
import { Confirm, type Question } from '../../design/confirm'
import { Dialog } from '../../design/dialog'
import { ErrorBox, QueryError, say, Skeleton } from '../../design/feedback'
import { until } from '../../format'
import { useRefusal } from '../../session'

export function Tokens() {
  const found = useQuery({ queryKey: ['tokens'], queryFn: ({ signal }) => tokens(signal) })
  const cache = useQueryClient()
  const changing = useRefusal('Creating join tokens', 'write', '/tokens')
  const [adding, setAdding] = useState(false)
  const [question, setQuestion] = useState<Question | null>(null)
  const changed = () => void cache.invalidateQueries({ queryKey: ['tokens'] })
  const revoking = (id: string): Question => ({
    title: `Revoke join token ${id}?`,
    act: 'Revoke',
    danger: true,
    command: peopleCli.removeToken(id),
    body: <p>No more machines can join with it. Machines that have joined stay.</p>,
    run: async () => {
      await removeToken(id)
      changed()
      say('The token was revoked.')
    },
  })
  return (
    <section className="card" aria-labelledby="tokens">
      <div className="people-head">
        <h2 id="tokens">Join tokens</h2>
        {!changing && (
          <button type="button" onClick={() => setAdding(true)}>
            Add a machine
          </button>
        )}
      </div>
      {found.isError && <QueryError title="Could not load the join tokens" query={found} />}
      {found.isPending && <Skeleton rows={2} />}
      {found.data?.items.length === 0 && <p className="muted">No join tokens. Machines need one to join.</p>}
      <ul className="rows">
        {found.data?.items.map(t => (
          <li key={t.id}>
            <code className="person">{t.id}</code>
            <span className="muted access">
              for {t.role === 'master' ? 'masters' : 'agents'}
              {t.once ? ', single use' : ''}
              {t.expiresAt ? `, ${until(t.expiresAt)}` : ', never expires'}
            </span>
            <span className="muted since">
              <Ago at={t.createdAt} />
            </span>
            {!changing && (
              <span className="acts">
                <button
                  type="button"
                  className="plain"
                  aria-label={`Revoke ${t.id}`}
                  onClick={() => setQuestion(revoking(t.id))}
                >
                  Revoke
                </button>
              </span>
            )}
          </li>
        ))}
      </ul>
      {adding && (
        <AddMachine
          close={() => {
            setAdding(false)
            changed()
          }}
        />
      )}
      {question && <Confirm question={question} close={() => setQuestion(null)} />}
    </section>
  )
}

// AddMachine creates a join token and shows the command that uses it. It is shown only once.
export function AddMachine({ close }: { close: () => void }) {
  const [role, setRole] = useState('agent')
  const create = useMutation({ mutationFn: () => createToken(role, role === 'master') })
  const made = create.data
  return (
    <Dialog
      title="Add a machine"
      close={close}
      submit={() => {
        if (!create.isPending && !made) create.mutate()
      }}
    >
      {made ? (
        <>
          <p>Copy dcos to the machine, and run this as root:</p>
          <Cli command={made.command} />
          <p className="muted">
            The command contains a secret and will not be shown again.{' '}
            {made.once ? 'It works for one machine' : 'It works for any number of machines'}
            {made.expiresAt && `, ${until(made.expiresAt)}`}.
          </p>
        </>
      ) : (
        <>
          <fieldset className="access-choice">
            <legend>The machine will</legend>
            <Choice name="role" chosen={role === 'agent'} choose={() => setRole('agent')}>
              <b>run tasks</b> <span className="muted">as an agent. The token is valid for a day.</span>
            </Choice>
            <Choice name="role" chosen={role === 'master'} choose={() => setRole('master')}>
              <b>lead the cluster</b> <span className="muted">as one of its masters. The token works once.</span>
            </Choice>
          </fieldset>
          {create.isError && <ErrorBox title="No token was created" error={asError(create.error)} />}
          <Cli command={peopleCli.token(role, role === 'master')} />
        </>
      )}
      <div className="buttons">
        <button type="button" onClick={close}>
          {made ? 'Close' : 'Cancel'}
        </button>
        {!made && (
          <button type="submit" className="primary" disabled={create.isPending}>
            Create the command
          </button>
        )}
      </div>
    </Dialog>
  )
}
