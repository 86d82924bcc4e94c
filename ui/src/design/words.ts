// The names of states come from the cluster, so that the page and the command line use the same ones.
import { createContext, useCallback, useContext } from 'react'
import type { Severity, StateWord } from '../api/types'

export type Words = ReadonlyMap<string, StateWord>
export const WordsContext = createContext<Words>(new Map())

export function wordsOf(list: StateWord[]): Words {
  return new Map(list.map(w => [`${w.of} ${w.word}`, w]))
}

export function useWord(of: string, word: string): { severity: Severity; meaning: string } {
  return useContext(WordsContext).get(`${of} ${word}`) ?? { severity: 'idle', meaning: '' }
}

const ranks: Record<Severity, number> = { bad: 0, warn: 1, working: 2, ok: 3, idle: 4 }

// stateOf returns the word shown for the state of a service, task or node.
export const stateOf = (row: { state: string; status?: string; condition?: string; health?: string }) =>
  row.status ?? row.condition ?? (row.state === 'running' && row.health === 'unhealthy' ? row.health : row.state)

// useRank returns a function that ranks states for sorting, worst first.
export function useRank(of: string): (word: string) => number {
  const words = useContext(WordsContext)
  return useCallback(word => ranks[words.get(`${of} ${word}`)?.severity ?? 'idle'], [words, of])
}
