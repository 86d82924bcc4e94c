// Shows the folders and files in the sandbox of an instance. path ends with a slash for a folder; the
// sandbox itself is "".
import { useMemo, type ReactNode } from 'react'
import { keepPreviousData, useQuery } from '@tanstack/react-query'
import { browse, downloadOf, listCommand } from '../../api/files'
import type { File } from '../../api/types'
import { Ago } from '../../design/ago'
import { Cli } from '../../design/cli'
import { None, QueryError, Skeleton } from '../../design/feedback'
import { Grid, type Column } from '../../design/grid'
import { bytes } from '../../format'
import { FileView } from './view'
import './files.css'

interface Props {
  node: string
  task: string
  path: string
  open: (path: string) => void
  children: ReactNode
}

const isFolder = (f: File) => f.mode.startsWith('d')
const isFile = (f: File) => f.mode.startsWith('-')
const nameOf = (f: File) => f.path.slice(f.path.lastIndexOf('/') + 1)
const keyOf = (f: File) => f.path

export function Files({ node, task, path, open, children }: Props) {
  const folder = path.slice(0, path.lastIndexOf('/') + 1)
  return (
    <section className="files" aria-label="Files">
      <div className="files-head">
        {children}
        <Crumbs path={path} open={open} />
      </div>
      {path === folder ? (
        <Folder key={folder} node={node} task={task} path={folder} open={open} />
      ) : (
        <FileView key={path} node={node} task={task} path={path} />
      )}
    </section>
  )
}

function Crumbs({ path, open }: { path: string; open: (path: string) => void }) {
  const steps = path.split('/').filter(Boolean)
  return (
    <nav className="files-path" aria-label="Folder">
      <button type="button" className="plain" onClick={() => open('')}>
        Sandbox
      </button>
      {steps.map((name, i) => {
        const last = i === steps.length - 1
        return (
          <span key={i}>
            /{' '}
            {last ? (
              <bdi aria-current="page">{name}</bdi>
            ) : (
              <button type="button" className="plain" onClick={() => open(`${steps.slice(0, i + 1).join('/')}/`)}>
                <bdi>{name}</bdi>
              </button>
            )}
          </span>
        )
      })}
    </nav>
  )
}

function Folder({ node, task, path, open }: Omit<Props, 'children'>) {
  const list = useQuery({
    queryKey: ['files', node, task, path],
    queryFn: ({ signal }) => browse(node, task, path, signal),
    refetchInterval: 10_000,
    placeholderData: keepPreviousData,
  })
  const columns = useMemo<Column<File>[]>(
    () => [
      {
        key: 'name',
        title: 'Name',
        width: 'minmax(160px,3fr)',
        sort: f => (isFolder(f) ? ' ' : '') + nameOf(f),
        cell: f => (
          <span className="main-cell">
            <bdi>{nameOf(f)}</bdi>
            {isFolder(f) && '/'}
          </span>
        ),
      },
      {
        key: 'size',
        title: 'Size',
        width: '84px',
        number: true,
        sort: f => (isFolder(f) ? -1 : f.size),
        cell: f => (isFolder(f) ? '' : <span title={`${f.size.toLocaleString('en')} bytes`}>{bytes(f.size)}</span>),
      },
      {
        key: 'when',
        title: 'Changed',
        width: '110px',
        room: 420,
        sort: f => -f.mtime,
        cell: f => <Ago at={new Date(f.mtime * 1000).toISOString()} />,
      },
      {
        key: 'mode',
        title: 'Permissions',
        width: '150px',
        room: 700,
        sort: f => f.mode,
        cell: f => (
          <code>
            {f.mode} {f.uid}
          </code>
        ),
      },
      {
        key: 'get',
        title: 'Download',
        width: '90px',
        room: 560,
        sort: nameOf,
        cell: f =>
          isFile(f) && (
            <a
              href={downloadOf(node, task, path + nameOf(f))}
              download={nameOf(f)}
              aria-label={`Download ${nameOf(f)}`}
            >
              Download
            </a>
          ),
      },
    ],
    [node, task, path],
  )
  if (list.isError) return <QueryError title="Could not list the files" query={list} />
  if (!list.data) return <Skeleton rows={6} />
  return (
    <>
      <Grid
        label="Files"
        rows={list.data}
        columns={columns}
        keyOf={keyOf}
        nameOf={nameOf}
        first={{ key: 'name' }}
        selected={undefined}
        open={key => {
          const f = list.data.find(x => x.path === key)
          if (f) open(path + nameOf(f) + (isFolder(f) ? '/' : ''))
        }}
        empty={<None>This folder is empty.</None>}
      />
      <Cli command={listCommand(task, path)} />
    </>
  )
}
