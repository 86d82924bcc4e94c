// The main navigation: a column beside the screen, or on a phone a bar below it.
import { Fragment, useMemo, useState } from 'react'
import { Link, useRouterState } from '@tanstack/react-router'
import { Icon, Logo } from './design/icons'
import { useCluster, useServices, useTopic } from './live/live'
import { useReadable } from './session'

interface Screen {
  name: Parameters<typeof Icon>[0]['name'] // of its icon and, except for the overview, its path
  title: string
  needs?: string[] // it is offered to those who may read one of these
  pages?: string[] // the first segments of other paths that belong to it
  daily?: boolean // a phone shows it without "More"
}

const sections: Record<string, Screen[]> = {
  '': [{ name: 'overview', title: 'Overview', pages: [''], daily: true }],
  Workloads: [
    {
      name: 'services',
      title: 'Apps',
      needs: ['/apps'],
      pages: ['service', 'group', 'new', 'environments'],
      daily: true,
    },
    { name: 'jobs', title: 'Jobs', needs: ['/apps'], pages: ['job', 'new-job'], daily: true },
    { name: 'tasks', title: 'Tasks', needs: ['/apps'] },
    { name: 'traffic', title: 'Traffic', needs: ['/apps', '/edges', '/certificates', '/networks'] },
    { name: 'secrets', title: 'Secrets', needs: ['/secrets'] },
    { name: 'images', title: 'Images', needs: ['/apps'], pages: ['builds'] },
    { name: 'catalog', title: 'Catalog', needs: ['/packages'] },
  ],
  Cluster: [
    { name: 'nodes', title: 'Nodes', needs: ['/nodes'], pages: ['node', 'upkeep'], daily: true },
    { name: 'efficiency', title: 'Efficiency', needs: ['/apps', '/nodes'] },
    { name: 'alerts', title: 'Alerts', needs: ['/apps', '/cluster/alerts'] },
    { name: 'activity', title: 'Timeline', needs: ['/apps', '/cluster'] },
  ],
  Access: [
    { name: 'shares', title: 'Shares', needs: ['/apps', '/roles'] },
    { name: 'people', title: 'People', needs: ['/users'] },
  ],
}
const screens = Object.values(sections).flat()
const pathOf = (s: Screen): string => (s.name === 'overview' ? '/' : `/${s.name}`)
const titles: Record<string, string> = { '/new': 'Run an app', '/new-job': 'Create a job', '/upkeep': 'Upkeep' }

// titleOf returns the title of a screen for the browser's tab: for the page of an app, its id.
export function titleOf(path: string): string {
  return screens.find(s => pathOf(s) === path)?.title ?? titles[path] ?? path.replace(/^\/\w+/, '')
}

function useCounts(): Partial<Record<Screen['name'], number>> {
  const tasks = useTopic('tasks')
  return {
    services: useServices().length,
    jobs: useTopic('jobs').length,
    tasks: useMemo(() => tasks.reduce((n, t) => n + (t.state === 'running' ? 1 : 0), 0), [tasks]),
    nodes: useTopic('nodes').length,
  }
}

export function Side() {
  const cluster = useCluster()
  const counts = useCounts()
  const readable = useReadable()
  const [open, setOpen] = useState(false)
  const page = useRouterState({ select: s => s.location.pathname.split('/')[1] ?? '' })
  const current = screens.find(s => s.name === page || s.pages?.includes(page))
  const offered = (s: Screen) => s.needs?.some(path => readable(path)) ?? true
  return (
    <nav className={open ? 'side open' : 'side'} aria-label="Main">
      <Link to="/" className="brand" aria-label="dcos, overview">
        <Logo />
        <span>dcos</span>
      </Link>
      {Object.entries(sections).map(([title, all]) => (
        <Fragment key={title}>
          {title && all.some(offered) && <p className="side-title">{title}</p>}
          {all.filter(offered).map(s => (
            <Link
              key={s.name}
              to={pathOf(s)}
              title={s.title}
              activeOptions={{ exact: true, includeSearch: false }}
              className={s === current ? 'item active' : 'item'}
              data-daily={s.daily}
              onClick={() => setOpen(false)}
            >
              <Icon name={s.name} />
              <span>{s.title}</span>
              {counts[s.name] ? <span className="badge">{counts[s.name]?.toLocaleString('en')}</span> : null}
            </Link>
          ))}
        </Fragment>
      ))}
      <button
        type="button"
        className={open || current?.daily ? 'item' : 'item active'}
        aria-expanded={open}
        onClick={() => setOpen(!open)}
      >
        <Icon name="more" />
        {open ? 'Less' : 'More'}
      </button>
      {cluster && <p className="version">{cluster.version}</p>}
    </nav>
  )
}
