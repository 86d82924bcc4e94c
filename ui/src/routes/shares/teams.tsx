// Teams: who is in them, and what they use of their quotas.
import { useState } from 'react'
import { useQuery } from '@tanstack/react-query'
import { quote } from '../../api/calls'
import * as teams from '../../api/teams'
import type { Limit, Team } from '../../api/types'
import { Confirm, type Question } from '../../design/confirm'
import { None } from '../../design/feedback'
import { dash, Loaded, Table } from '../../design/sheet'
import { useFields } from '../../forms/use-fields'
import { useRefusal, useSomewhere } from '../../session'
import { amounts } from './amounts'
import { every } from './framework'

export function Teams() {
  const enabled = useSomewhere('read', '/roles'),
    manages = !useRefusal('Changing teams', 'write', '/users')
  const all = useQuery({
    queryKey: ['teams'],
    queryFn: ({ signal }) => teams.list(signal),
    refetchInterval: every,
    enabled,
  })
  const [open, setOpen] = useState<{ team?: Team; question?: Question } | null>(null)
  const close = () => {
    setOpen(null)
    void all.refetch()
  }
  const acts = (team: Team) => (
    <>
      <button type="button" className="plain" aria-label={`Edit ${team.name}`} onClick={() => setOpen({ team })}>
        Edit
      </button>
      <button
        type="button"
        className="plain"
        aria-label={`Remove ${team.name}`}
        onClick={() => setOpen({ question: removal(team) })}
      >
        Remove
      </button>
    </>
  )
  if (!enabled) return null
  return (
    <>
      <div className="section-head">
        <h2>Teams</h2>
        {manages && (
          <button type="button" onClick={() => setOpen({})}>
            New team
          </button>
        )}
      </div>
      <Loaded what="teams" query={all}>
        {({ items, total }) =>
          items.length === 0 ? (
            <None>
              No teams yet. A team runs its own apps within a quota, isolated from the machines and from other teams.
            </None>
          ) : (
            <Table<Team>
              label="teams"
              rows={items}
              total={total}
              keyOf={t => t.name}
              fields={[
                { title: 'Team', cell: t => <b>{t.name}</b> },
                { title: 'Members', cell: t => (t.members ?? []).join(', ') || dash },
                { title: 'Holds', cell: t => amounts(t.consumed) || dash },
                { title: 'Limit', cell: t => amounts(t.limit, true) || dash },
                { title: 'Not isolated', cell: t => t.outside?.join(', ') ?? dash },
                ...(manages ? [{ title: 'Actions', cell: acts }] : []),
              ]}
            />
          )
        }
      </Loaded>
      {open &&
        (open.question ? (
          <Confirm question={open.question} close={close} />
        ) : (
          <TeamForm team={open.team} close={close} />
        ))}
    </>
  )
}

const removal = ({ name }: Team): Question => ({
  title: `Remove team ${name}?`,
  act: 'Remove',
  danger: true,
  command: `dcos team remove ${name}`,
  body: (
    <p>
      Its members lose its grants. Its apps, volumes, secrets and quota stay, and a new team of this name gets them.
    </p>
  ),
  run: async () => {
    await teams.remove(name)
  },
})

// TeamForm creates a team, or changes the one that it is given.
function TeamForm({ team, close }: { team: Team | undefined; close: () => void }) {
  const had = team?.members ?? []
  const { cpus, mem, ...others }: Limit = team?.limit ?? {}
  const first = {
    name: team?.name ?? '',
    cpus: String(cpus ?? ''),
    mem: mem === undefined ? '' : String(mem / 1024),
    members: had.join(' '),
  }
  const [form, field] = useFields(first)
  const members = form.members.split(/[\s,]+/).filter(Boolean)
  const add = members.filter(m => !had.includes(m)),
    drop = had.filter(m => !members.includes(m))
  const limit = {
    ...others,
    ...(form.cpus && { cpus: Number(form.cpus) }),
    ...(form.mem && { mem: Number(form.mem) * 1024 }),
  }
  const flag = (key: 'cpus' | 'mem', unit: string) =>
    form[key] === first[key] ? '' : ` --${key} ${form[key] ? quote(form[key] + unit) : 'none'}`
  const quota = flag('cpus', '') + flag('mem', 'g')
  const flags = [
    quota,
    ...add.map(m => ` --member ${quote(m)}`),
    ...drop.map(m => ` --remove-member ${quote(m)}`),
  ].join('')
  const question: Question = {
    title: team ? `Edit team ${team.name}` : 'New team',
    act: team ? 'Save' : 'Create',
    blocked: !(team ? flags : form.name) || ![form.cpus, form.mem].every(n => /^(\d+\.?\d*)?$/.test(n)),
    command: `dcos team ${team ? 'update' : 'create'} ${quote(form.name || 'TEAM')}${flags}`,
    body: (
      <div className="team-form">
        {!team && field('name', 'Name', 'shop')}
        {field('cpus', 'CPUs', 'no limit')}
        {field('mem', 'Memory in GiB', 'no limit')}
        {field('members', 'Members', 'users, separated by spaces')}
      </div>
    ),
    run: async () => {
      await (team
        ? teams.update(team.name, quota ? limit : undefined, add, drop)
        : teams.create(form.name, limit, members))
    },
  }
  return <Confirm question={question} close={close} />
}
