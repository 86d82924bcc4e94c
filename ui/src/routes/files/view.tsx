// Shows one file: text from its end, or an image.
import { useLayoutEffect, useRef, useState } from 'react'
import { useInfiniteQuery } from '@tanstack/react-query'
import { downloadCommand, downloadOf, readEnd } from '../../api/files'
import { Cli } from '../../design/cli'
import { None, QueryError, Skeleton } from '../../design/feedback'
import { bytes } from '../../format'

interface Props {
  node: string
  task: string
  path: string
}

const image = /\.(png|jpe?g|gif|webp|avif|bmp|ico)$/i

// binary reports whether a text was made of bytes that are none.
export function binary(text: string): boolean {
  const odd = text.match(/[\0\ufffd]/g)?.length ?? 0
  return odd > 2 && odd > text.length / 100
}

export function FileView({ node, task, path }: Props) {
  const [broken, setBroken] = useState(false)
  const name = path.slice(path.lastIndexOf('/') + 1)
  const picture = image.test(name) && !broken
  return (
    <>
      {picture ? (
        <div className="file-image">
          <img src={downloadOf(node, task, path)} alt={name} onError={() => setBroken(true)} />
        </div>
      ) : (
        <Text node={node} task={task} path={path} />
      )}
      <div className="buttons start">
        <a className="button" href={downloadOf(node, task, path)} download={name}>
          Download
        </a>
      </div>
      <Cli command={downloadCommand(task, path)} />
    </>
  )
}

function Text({ node, task, path }: Props) {
  const file = useInfiniteQuery({
    queryKey: ['file', node, task, path],
    initialPageParam: undefined as number | undefined,
    gcTime: 0,
    staleTime: Infinity,
    queryFn: ({ signal, pageParam }) => readEnd(node, task, path, pageParam, signal),
    getNextPageParam: last => (last.from > 0 && last.text ? last.from : undefined),
  })
  const box = useRef<HTMLPreElement>(null),
    fromEnd = useRef(0)
  useLayoutEffect(() => {
    // begin at the end, and stay in place when earlier text is put in front
    if (box.current && file.data && file.data.pages.at(-1)!.from + fromEnd.current > 0)
      box.current.scrollTop = box.current.scrollHeight - fromEnd.current
  }, [file.data])
  if (file.isError) return <QueryError title="Could not read the file" query={file} />
  if (!file.data) return <Skeleton rows={8} />
  const parts = file.data.pages.toReversed(),
    all = parts.map(p => p.text).join('')
  const { from, size } = parts[0]!
  const text = from > 0 ? all.slice(all.indexOf('\n') + 1) : all // without a part of a line
  if (size === 0) return <None>The file is empty.</None>
  if (binary(text)) return <None>This is a binary file ({bytes(size)}). Download it to open it.</None>
  return (
    <>
      <div className="files-head">
        <span className="muted">{from > 0 ? `The last ${bytes(size - from)} of ${bytes(size)}` : bytes(size)}</span>
        {file.hasNextPage && (
          <button type="button" disabled={file.isFetching} onClick={() => void file.fetchNextPage()}>
            Show more
          </button>
        )}
        <button type="button" disabled={file.isFetching} onClick={() => void file.refetch()}>
          Refresh
        </button>
      </div>
      <pre
        className="file-text"
        ref={box}
        onScroll={e => {
          fromEnd.current = e.currentTarget.scrollHeight - e.currentTarget.scrollTop
        }}
        role="region"
        // eslint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- a region that scrolls must be reachable by keyboard
        tabIndex={0}
        aria-label={`Text of ${path}`}
      >
        {text}
      </pre>
    </>
  )
}
