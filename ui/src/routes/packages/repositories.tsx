// The repositories that packages come from, in the order in which they count.
import { useId, useState } from 'react'
import { useMutation, useQuery, useQueryClient } from '@tanstack/react-query'
import { asError } from '../../api/http'
import * as packages from '../../api/packages'
import type { Repository } from '../../api/types'
import { Choice } from '../../design/choice'
import { Cli } from '../../design/cli'
import { Confirm, type Question } from '../../design/confirm'
import { Dialog } from '../../design/dialog'
import { ErrorBox, QueryError, Refusal, say, Skeleton } from '../../design/feedback'
import { Glyph } from '../../design/state'
import { count } from '../../format'
import { useRefusal } from '../../session'

const bundled = 'bundled' // the address of the packages that are part of dcos

export function Repositories() {
  const found = useQuery({
    queryKey: ['repositories'],
    queryFn: ({ signal }) => packages.repositories(signal),
    refetchInterval: 15_000,
  })
  const client = useQueryClient()
  const [question, setQuestion] = useState<Question | null>(null)
  const [adding, setAdding] = useState(false)
  const packaging = useRefusal('Changing the repositories', 'write', '/packages', '/')
  const creating = useRefusal('Adding a repository', 'write', '/apps', '/') // a package can contain any app
  const read = () =>
    Promise.all([
      client.invalidateQueries({ queryKey: ['repositories'] }),
      client.invalidateQueries({ queryKey: ['packages'] }),
    ])
  if (found.isError) return <QueryError title="Could not load the repositories" query={found} />
  if (!found.data) return <Skeleton rows={3} />
  const removing = (r: Repository): Question => ({
    title: `Remove ${r.name}?`,
    act: 'Remove',
    danger: true,
    command: packages.cli.removeRepository(r.name),
    body: <p>Its packages can no longer be installed. What is installed keeps running, and can still be changed.</p>,
    run: async () => {
      await packages.removeRepository(r.name)
      await read()
      say(`Removed ${r.name}.`)
    },
  })
  const moving = (r: Repository, to: number): Question => ({
    title: `Move ${r.name} to position ${to + 1}?`,
    act: 'Move',
    command: packages.cli.moveRepository(r.name, to),
    body: (
      <p>
        If {r.name} and {found.data[to]!.name} have packages of the same name, those of{' '}
        {found.data.findIndex(x => x.name === r.name) > to ? r.name : found.data[to]!.name} will be installed from now
        on. What is installed stays as it is.
      </p>
    ),
    run: async () => {
      await packages.moveRepository(r.name, to)
      await read()
    },
  })
  return (
    <section className="card" aria-label="Repositories">
      <div className="repositories-head">
        <p className="muted">If several repositories have a package, the first one is used.</p>
        <span className="grow" />
        {!packaging && !creating && (
          <button type="button" className="primary" onClick={() => setAdding(true)}>
            Add a repository
          </button>
        )}
      </div>
      <Refusal id="repositories" why={packaging || creating} />
      <ol className="rows repositories">
        {found.data.map((r, i) => (
          <li key={r.name}>
            <span className="state">
              <Glyph severity={r.problem ? 'warn' : 'ok'} />
              <b>
                <bdi>{r.name}</bdi>
              </b>
            </span>
            <span className="repository-text">
              <span className="muted">
                {r.uri === bundled ? 'part of dcos' : <bdi>{r.uri}</bdi>}
                {r.packages ? ` · ${count(r.packages, 'package')}` : ''}
              </span>
              {r.problem && <span>{r.problem}</span>}
            </span>
            {r.uri !== bundled && !packaging && !creating && (
              <span className="segments">
                <button
                  type="button"
                  aria-label={`Move ${r.name} up`}
                  disabled={i === 0}
                  onClick={() => setQuestion(moving(r, i - 1))}
                >
                  ↑
                </button>
                <button
                  type="button"
                  aria-label={`Move ${r.name} down`}
                  disabled={i === found.data.length - 1}
                  onClick={() => setQuestion(moving(r, i + 1))}
                >
                  ↓
                </button>
              </span>
            )}
            {r.uri !== bundled && !packaging && (
              <button
                type="button"
                className="danger"
                aria-label={`Remove ${r.name}`}
                onClick={() => setQuestion(removing(r))}
              >
                Remove
              </button>
            )}
          </li>
        ))}
      </ol>
      {question && <Confirm question={question} close={() => setQuestion(null)} />}
      {adding && (
        <Adding
          last={found.data.length}
          close={() => setAdding(false)}
          done={async () => {
            await read()
            setAdding(false)
          }}
        />
      )}
    </section>
  )
}

function Adding({ last, close, done }: { last: number; close: () => void; done: () => Promise<void> }) {
  const id = useId()
  const [name, setName] = useState(''),
    [uri, setUri] = useState(''),
    [first, setFirst] = useState(false)
  const at = first ? 0 : last
  const add = useMutation({
    mutationFn: () => packages.addRepository(name.trim(), uri.trim(), at),
    onSuccess: async () => {
      say(`Added ${name.trim()}.`)
      await done()
    },
  })
  const ready = name.trim() !== '' && uri.trim() !== '' && !add.isPending
  return (
    <Dialog
      title="Add a repository"
      close={close}
      submit={() => {
        if (ready) add.mutate()
      }}
    >
      <p>
        The masters fetch its list of packages from a web server. Whoever controls it decides what runs on your machines
        when you install from it.
      </p>
      <div className="field">
        <label htmlFor={`${id}n`}>Name</label>
        <input
          id={`${id}n`}
          value={name}
          onChange={e => setName(e.target.value)}
          required
          spellCheck={false}
          autoComplete="off"
        />
      </div>
      <div className="field">
        <label htmlFor={`${id}u`}>Address</label>
        <input
          id={`${id}u`}
          type="url"
          value={uri}
          onChange={e => setUri(e.target.value)}
          required
          placeholder="https://example.com/repo.json"
          spellCheck={false}
          autoComplete="off"
        />
      </div>
      <fieldset>
        <legend>Order</legend>
        <Choice name={id} chosen={!first} choose={() => setFirst(false)}>
          After all others: it only adds packages
        </Choice>
        <Choice name={id} chosen={first} choose={() => setFirst(true)}>
          Before all others: its packages replace those of the same name
        </Choice>
      </fieldset>
      {add.isError && <ErrorBox title="The repository was not added" error={asError(add.error)} />}
      <Cli command={packages.cli.addRepository(name.trim(), uri.trim(), at)} />
      <div className="buttons">
        <button type="button" onClick={close}>
          Cancel
        </button>
        <button type="submit" className="primary" disabled={!ready}>
          {add.isPending ? 'Adding…' : 'Add'}
        </button>
      </div>
    </Dialog>
  )
}
