// The JSON shapes of the cluster's API: those generated from pkg/client, and what that does not define.
import type * as client from './client.gen'

export type * from './client.gen'

export type Severity = client.StateWord['severity']

// pkg/client passes a package's definition on without reading it.
export interface PackageDefinition {
  name: string
  version: string
  description: string
  maintainer?: string
  website?: string
  tags?: string[]
  licenses?: { name: string; url: string }[]
  preInstallNotes?: string
  postInstallNotes?: string
  config?: unknown
  service?: string // how its software runs, if that is in several pods
}

export interface DryRun extends client.DryRun {
  warnings?: string[] // call adds them from the headers
}

export const topics = ['cluster', 'nodes', 'services', 'tasks', 'packages', 'deployments', 'jobs'] as const
export type Topic = (typeof topics)[number]
export interface Rows {
  cluster: client.ClusterStatus
  nodes: client.Node
  services: client.Service
  tasks: client.Task
  packages: client.InstalledPackage
  deployments: client.DeploymentInfo
  jobs: client.JobStatus
}

// One frame of /dcos/v1/stream.
export type Frame = client.Event
