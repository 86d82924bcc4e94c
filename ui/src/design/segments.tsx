// Segments is a row of buttons of which one is chosen. words has the title of each.
export function Segments({
  label,
  words,
  chosen,
  choose,
}: {
  label: string
  words: Readonly<Record<string, string>>
  chosen: string
  choose: (word: string) => void
}) {
  return (
    <div className="segments" role="group" aria-label={label}>
      {Object.entries(words).map(([word, title]) => (
        <button key={word} type="button" aria-pressed={word === chosen} onClick={() => choose(word)}>
          {title}
        </button>
      ))}
    </div>
  )
}
