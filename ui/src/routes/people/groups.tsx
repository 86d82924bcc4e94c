// Groups of users, and the provider whose groups can be linked to them.
import { useState } from 'react'
import { useQuery } from '@tanstack/react-query'
import { asError } from '../../api/http'
import { peopleCli, removeGroup, saveGroup, signOn, userGroups } from '../../api/people'
import type { UserGroup } from '../../api/types'
import { Cli } from '../../design/cli'
import { Confirm, type Question } from '../../design/confirm'
import { ErrorBox, QueryError, say, Skeleton } from '../../design/feedback'
import { useRefusal } from '../../session'
import { grantEdits, grantText, inWords, linesOf, parseGrants, without } from './access'
import { GrantLines, Lines, Name, useChanged } from './fields'

function membersOf(g: UserGroup) {
  const n = new Set([...g.members, ...(g.linkedMembers ?? [])]).size
  return n === 1 ? '1 member' : `${n} members`
}

export function Groups({ find }: { find: string }) {
  const found = useQuery({ queryKey: ['users', 'groups'], queryFn: ({ signal }) => userGroups(signal) })
  const changing = useRefusal('Changing groups', 'write', '/users')
  const [edited, edit] = useState<UserGroup | null>(null)
  const [question, setQuestion] = useState<Question | null>(null)
  const changed = useChanged()
  const removal = (g: UserGroup): Question => ({
    title: `Remove the group ${g.name}?`,
    act: 'Remove',
    danger: true,
    typed: g.name,
    command: peopleCli.removeGroup(g.name),
    body: (
      <p>
        This takes its permissions from {membersOf(g)}: {grantText(g.grants) || 'none'}.
      </p>
    ),
    run: async () => {
      await removeGroup(g.name)
      changed()
      say(`Removed ${g.name}.`)
    },
  })
  return (
    <section className="card" aria-labelledby="user-groups">
      <div className="people-head">
        <h2 id="user-groups">User groups</h2>
        {!changing && (
          <button type="button" onClick={() => edit({ name: '', grants: [], members: [] })}>
            New group
          </button>
        )}
      </div>
      {found.isError && <QueryError title="Could not load the groups" query={found} />}
      {found.isPending && <Skeleton rows={2} />}
      {found.data?.items.length === 0 && (
        <p className="muted">No user groups yet. A group gives its permissions to all its members.</p>
      )}
      <ul className="rows">
        {found.data?.items
          .filter(g => g.name.toLowerCase().includes(find))
          .map(g => (
            <li key={g.name}>
              <b className="person">
                {g.name}
                {g.team && <span className="muted"> (team)</span>}
              </b>
              <span className="muted access">
                {inWords(g.grants)}
                {g.linked && `; linked to ${g.linked.join(', ')}`}
              </span>
              <span className="muted since">{membersOf(g)}</span>
              {!changing && (
                <span className="acts">
                  <button
                    type="button"
                    className="plain"
                    aria-label={`Edit the group ${g.name}`}
                    onClick={() => edit(g)}
                  >
                    Edit
                  </button>
                  {!g.team && (
                    <button
                      type="button"
                      className="plain"
                      aria-label={`Remove the group ${g.name}`}
                      onClick={() => setQuestion(removal(g))}
                    >
                      Remove
                    </button>
                  )}
                </span>
              )}
            </li>
          ))}
      </ul>
      {edited && <EditGroup old={edited} close={() => edit(null)} />}
      {question && <Confirm question={question} close={() => setQuestion(null)} />}
    </section>
  )
}

// EditGroup sends only the differences, which keeps what others have changed meanwhile.
function EditGroup({ old, close }: { old: UserGroup; close: () => void }) {
  const fresh = !old.name,
    linked = old.linked ?? []
  const [name, setName] = useState(old.name)
  const [text, setText] = useState(grantText(old.grants))
  const [members, setMembers] = useState(old.members.join('\n'))
  const [links, setLinks] = useState(linked.join('\n'))
  const changed = useChanged()
  const grants = parseGrants(text)
  const change = {
    ...grantEdits(old.grants, grants ?? old.grants),
    add: without(linesOf(members), old.members),
    remove: without(old.members, linesOf(members)),
    link: without(linesOf(links), linked),
    unlink: without(linked, linesOf(links)),
  }
  const question: Question = {
    title: fresh ? 'New group' : `Edit the group ${name}`,
    act: fresh ? 'Create' : 'Save',
    blocked: !name || !grants,
    command: peopleCli.edit('user group', name || 'NAME', change, fresh),
    body: (
      <div>
        {fresh && <Name label="Name" value={name} change={setName} />}
        <GrantLines label="Permissions" who="A member" value={text} change={setText} />
        <Lines label="Members" help="One user per line." value={members} change={setMembers} />
        <Lines
          label="Linked groups"
          help="Groups at the sign-on provider, one per line. Everybody in them is a member too."
          value={links}
          change={setLinks}
        />
      </div>
    ),
    run: async () => {
      await saveGroup(name, change, fresh)
      changed()
      say(`Saved ${name}.`)
    },
  }
  return <Confirm question={question} close={close} />
}

export function SignOn() {
  const { data, error } = useQuery({ queryKey: ['users', 'sso'], queryFn: ({ signal }) => signOn(signal) })
  return (
    <section className="card" aria-labelledby="sign-on">
      <div className="people-head">
        <h2 id="sign-on">Single sign-on</h2>
      </div>
      {error && <ErrorBox title="Could not load its settings" error={asError(error)} />}
      {data?.problem && (
        <div className="problem warn" role="alert">
          <strong>The provider is not confirming logins</strong>
          <span>{data.problem}</span>
        </div>
      )}
      {data && (
        <div>
          <p className="muted access">
            {data.settings
              ? `People sign on at ${data.settings.issuer}. Sessions: ${data.sessions}.`
              : 'Off. To let people log in through an OpenID Connect provider:'}
          </p>
          <Cli
            command={
              data.settings ? 'dcos auth sso show' : 'dcos auth sso set ISSUER --client-id ID --secret /sso/client'
            }
          />
        </div>
      )}
    </section>
  )
}
