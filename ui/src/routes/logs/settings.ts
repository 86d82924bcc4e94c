// What a reader of logs searches for, and how they like to see the lines.
import { useEffect, useRef, useState } from 'react'

// remembered returns a setting of this browser.
function remembered(name: string, otherwise: boolean): boolean {
  try {
    return (localStorage.getItem(`dcos.log.${name}`) ?? String(otherwise)) === 'true'
  } catch {
    return otherwise
  }
}

function remember(name: string, on: boolean) {
  try {
    localStorage.setItem(`dcos.log.${name}`, String(on))
  } catch {
    /* storage is forbidden: it lasts until the page is closed */
  }
}

// useSetting returns a switch that this browser remembers, and a function that sets it.
export function useSetting(name: string, otherwise: boolean) {
  const [on, setOn] = useState(() => remembered(name, otherwise))
  const set = (next: boolean) => {
    setOn(next)
    remember(name, next)
  }
  return [on, set] as const
}

// useLater calls act when a text has not changed for a moment.
export function useLater(text: string, act: (text: string) => void) {
  const latest = useRef(act)
  useEffect(() => {
    latest.current = act
  })
  const first = useRef(text)
  useEffect(() => {
    if (text === first.current) return
    first.current = text
    const t = setTimeout(() => latest.current(text), 350)
    return () => clearTimeout(t)
  }, [text])
}

// patternOf turns what was typed into the pattern that the cluster searches for, and into one that marks the
// matches here. Text matches in any case; /text/ is a regular expression as the cluster knows it (RE2).
export function patternOf(typed: string): { grep: string; find: RegExp | null; wrong: string } {
  const expression = /^\/(.+)\/$/.exec(typed)
  const grep = expression ? expression[1]! : typed && `(?i)${escaped(typed)}`
  const wrong = new TextEncoder().encode(grep).length > 1024 ? 'The search text is too long.' : ''
  return { grep, find: typed && !expression ? new RegExp(`(${escaped(typed)})`, 'gi') : null, wrong }
}

const escaped = (text: string) => text.replaceAll(/[\\^$.*+?()[\]{}|]/g, '\\$&')
