// Routes are in the URL's fragment, so that the server needs no route per screen and the token of a
// login link never appears in a server's log. The URL also holds the selection, the tab and the filter.
import {
  createHashHistory,
  createRootRoute,
  createRoute,
  createRouter,
  lazyRouteComponent,
  redirect,
} from '@tanstack/react-router'
import { ErrorBox } from './design/feedback'
import { asError } from './api/http'
import { Nodes } from './routes/nodes'
import { Overview } from './routes/overview/page'
import { Services } from './routes/services'
import { Tasks } from './routes/tasks'
import { search } from './search'
import { Shell } from './shell'

function Failed({ error }: { error: unknown }) {
  return (
    <div className="screen">
      <h1>This page failed to load</h1>
      <ErrorBox title="What happened" error={asError(error)} retry={() => location.reload()} />
    </div>
  )
}

const root = createRootRoute({
  component: Shell,
  errorComponent: ({ error }) => (
    <main>
      <Failed error={error} />
    </main>
  ), // the frame itself failed
  notFoundComponent: () => (
    <div className="screen">
      <h1>Page not found</h1>
      <p>
        <a href="#/">Go to the overview</a>
      </p>
    </div>
  ),
})
const parent = { getParentRoute: () => root, validateSearch: search }

const overview = createRoute({ ...parent, path: '/', component: Overview })
const nodes = createRoute({
  ...parent,
  path: '/nodes',
  component: Nodes,
  beforeLoad: ({ search: s }) => {
    // addresses of before nodes had pages
    if (s.sel) redirect({ to: '/node/$', params: { _splat: s.sel }, replace: true, throw: true })
  },
})
const node = createRoute({
  ...parent,
  path: '/node/$',
  component: lazyRouteComponent(() => import('./routes/node/page'), 'NodePage'),
})
const upkeep = createRoute({
  ...parent,
  path: '/upkeep',
  component: lazyRouteComponent(() => import('./routes/node/upkeep')),
})
const services = createRoute({
  ...parent,
  path: '/services',
  component: Services,
  beforeLoad: ({ search: s }) => {
    // addresses of before services had pages
    if (s.sel) redirect({ to: '/service/$', params: { _splat: s.sel.replace(/^\//, '') }, replace: true, throw: true })
  },
})
const service = createRoute({
  ...parent,
  path: '/service/$',
  component: lazyRouteComponent(() => import('./routes/service/page'), 'ServicePage'),
})
const create = createRoute({
  ...parent,
  path: '/new',
  component: lazyRouteComponent(() => import('./routes/edit/new')),
})
const group = createRoute({
  ...parent,
  path: '/group/$',
  component: lazyRouteComponent(() => import('./routes/group/page'), 'GroupPage'),
})
const jobs = createRoute({
  ...parent,
  path: '/jobs',
  component: lazyRouteComponent(() => import('./routes/jobs/list'), 'Jobs'),
})
const job = createRoute({
  ...parent,
  path: '/job/$',
  component: lazyRouteComponent(() => import('./routes/jobs/page'), 'JobPage'),
})
const createJob = createRoute({
  ...parent,
  path: '/new-job',
  component: lazyRouteComponent(() => import('./routes/jobs/edit'), 'NewJob'),
})
const secrets = createRoute({
  ...parent,
  path: '/secrets',
  component: lazyRouteComponent(() => import('./routes/secrets/page'), 'Secrets'),
})
const images = createRoute({
  ...parent,
  path: '/images',
  component: lazyRouteComponent(() => import('./routes/images/page'), 'Images'),
})
const environments = createRoute({
  ...parent,
  path: '/environments',
  component: lazyRouteComponent(() => import('./routes/environments'), 'Environments'),
})
const builds = createRoute({
  ...parent,
  path: '/builds',
  component: lazyRouteComponent(() => import('./routes/images/builds'), 'Builds'),
})
const tasks = createRoute({ ...parent, path: '/tasks', component: Tasks })
const catalog = createRoute({
  ...parent,
  path: '/catalog',
  component: lazyRouteComponent(() => import('./routes/packages/catalog'), 'Catalog'),
})
const traffic = createRoute({
  ...parent,
  path: '/traffic',
  component: lazyRouteComponent(() => import('./routes/traffic/page'), 'TrafficPage'),
})
const alerts = createRoute({
  ...parent,
  path: '/alerts',
  component: lazyRouteComponent(() => import('./routes/alerts/page'), 'AlertsPage'),
})
const shares = createRoute({
  ...parent,
  path: '/shares',
  component: lazyRouteComponent(() => import('./routes/shares/page'), 'Shares'),
})
const efficiency = createRoute({
  ...parent,
  path: '/efficiency',
  component: lazyRouteComponent(() => import('./routes/efficiency/page'), 'Efficiency'),
})
const activity = createRoute({
  ...parent,
  path: '/activity',
  component: lazyRouteComponent(() => import('./routes/past/page'), 'TimelinePage'),
})
const people = createRoute({
  ...parent,
  path: '/people',
  component: lazyRouteComponent(() => import('./routes/people/page'), 'People'),
})

export const router = createRouter({
  routeTree: root.addChildren([
    overview,
    nodes,
    node,
    upkeep,
    services,
    service,
    create,
    group,
    jobs,
    job,
    createJob,
    secrets,
    images,
    builds,
    environments,
    tasks,
    traffic,
    alerts,
    shares,
    efficiency,
    catalog,
    activity,
    people,
  ]),
  history: createHashHistory(),
  defaultPreload: 'intent',
  defaultErrorComponent: Failed,
})

declare module '@tanstack/react-router' {
  interface Register {
    router: typeof router
  }
}
