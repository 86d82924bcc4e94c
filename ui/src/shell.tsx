import { lazy, Suspense, useEffect, useRef, useState } from 'react'
import { useQuery } from '@tanstack/react-query'
import { Outlet, useNavigate, useRouterState } from '@tanstack/react-router'
import * as calls from './api/calls'
import { Lasting } from './design/ago'
import { Toasts } from './design/feedback'
import { Icon } from './design/icons'
import { Glyph } from './design/state'
import { WordsContext, wordsOf, type Words } from './design/words'
import { useCluster, useStatus } from './live/live'
import { useShortcuts } from './palette/shortcuts'
import { signOut, useSession } from './session'
import { Side, titleOf } from './side'
import { useTheme } from './theme'

const none: Words = new Map()
const loadPalette = () => import('./palette/palette')
const Palette = lazy(loadPalette)
const Keys = lazy(() => import('./palette/keys'))
const PasswordDialog = lazy(() => import('./routes/people/password').then(m => ({ default: m.PasswordDialog })))

export function Shell() {
  const words = useQuery({
    queryKey: ['words'],
    queryFn: async () => wordsOf(await calls.words()),
    staleTime: Infinity,
    retry: 3,
  })
  const path = useRouterState({ select: s => s.location.pathname })
  const main = useRef<HTMLElement>(null)
  const before = useRef(path)
  useEffect(() => {
    // move the focus, so that screen readers announce the new screen
    if (before.current === path) return
    before.current = path
    main.current?.focus({ preventScroll: true })
  }, [path])
  const title = titleOf(path)
  const name = useCluster()?.name
  useEffect(() => {
    document.title = [title, name, 'dcos'].filter(Boolean).join(' · ')
  }, [title, name])
  return (
    <WordsContext.Provider value={words.data ?? none}>
      <a
        className="skip"
        href="#main"
        onClick={e => {
          e.preventDefault()
          main.current?.focus()
        }}
      >
        Skip to content
      </a>
      <div className="shell">
        <Side />
        <Top />
        <main id="main" ref={main} tabIndex={-1}>
          <Reconnecting />
          <Outlet />
        </main>
      </div>
      <Toasts />
    </WordsContext.Provider>
  )
}

function Top() {
  const cluster = useCluster()
  const session = useSession()
  const [theme, nextTheme] = useTheme()
  const [changing, setChanging] = useState(false)
  const navigate = useNavigate()
  const user = session.state === 'in' ? session.user.id : ''
  const outside = user.startsWith('sso:')
  return (
    <header className="top">
      <span className="cluster-name">{cluster?.name}</span>
      <LiveMark />
      <span className="grow" />
      <FindButton />
      <button
        type="button"
        className="plain"
        onClick={nextTheme}
        aria-label={`Theme: ${theme}. Change theme`}
        title={`Theme: ${theme}`}
      >
        <Icon name={theme === 'light' ? 'sun' : theme === 'dark' ? 'moon' : 'auto'} />
      </button>
      <button
        type="button"
        className="plain who"
        title={outside ? 'Your permissions and tokens' : 'Change your password'}
        onClick={() => (outside ? void navigate({ to: '/people' }) : setChanging(true))}
      >
        <bdi>{user}</bdi>
      </button>
      {changing && (
        <Suspense>
          <PasswordDialog user={user} own close={() => setChanging(false)} />
        </Suspense>
      )}
      <button type="button" className="plain" onClick={() => void signOut().finally(() => navigate({ to: '/' }))}>
        Log out
      </button>
    </header>
  )
}

// FindButton opens the command palette, and so does Ctrl or Cmd K everywhere.
function FindButton() {
  const [keys, showKeys] = useState(false)
  useShortcuts(showKeys)
  const [open, setOpen] = useState(false)
  useEffect(() => {
    const onKey = (e: KeyboardEvent) => {
      if (
        e.key.toLowerCase() !== 'k' ||
        !(e.ctrlKey || e.metaKey) ||
        e.altKey ||
        e.shiftKey ||
        document.querySelector('dialog[open]:not(:has(.shortcuts))')
      )
        return
      e.preventDefault()
      showKeys(false)
      setOpen(true)
    }
    addEventListener('keydown', onKey)
    const early = setTimeout(() => void loadPalette(), 1500) // so that it takes the first key
    return () => {
      removeEventListener('keydown', onKey)
      clearTimeout(early)
    }
  }, [])
  return (
    <>
      <button type="button" className="find" aria-keyshortcuts="Control+K Meta+K" onClick={() => setOpen(true)}>
        <Icon name="search" />
        <span>Find</span>
        <kbd>{/Mac|iP/.test(navigator.userAgent) ? '⌘' : 'Ctrl'} K</kbd>
      </button>
      {keys && (
        <Suspense>
          <Keys close={() => showKeys(false)} />
        </Suspense>
      )}
      {open && (
        <Suspense>
          <Palette showKeys={() => showKeys(true)} close={() => setOpen(false)} />
        </Suspense>
      )}
    </>
  )
}

function LiveMark() {
  const { phase } = useStatus()
  const [severity, text] =
    phase === 'live'
      ? (['ok', 'live'] as const)
      : phase === 'denied'
        ? (['bad', 'no permission'] as const)
        : (['working', phase] as const)
  return (
    <span className={`live state ${severity}`} role="status" data-phase={phase}>
      <Glyph severity={severity} />
      {text}
    </span>
  )
}

// Reconnecting warns that the page is out of date when the connection has been lost for 2.5 s.
function Reconnecting() {
  const { phase, since, problem } = useStatus()
  const [late, setLate] = useState(false)
  const bad = phase !== 'live' && phase !== 'denied' // each screen reports missing permissions itself
  useEffect(() => {
    if (!bad) return
    const t = setTimeout(() => setLate(true), 2500)
    return () => {
      clearTimeout(t)
      setLate(false)
    }
  }, [bad])
  if (!bad || !late) return null
  return (
    <div className="strip" role="alert">
      <Glyph severity="warn" />
      <span>
        No connection to the cluster for <Lasting from={since} />. The page may be out of date.{' '}
        {problem && problem.replace(/\.?$/, '.')} Reconnecting automatically.
      </span>
    </div>
  )
}
