import { Use } from '../use'
import type { PanelProps } from './panel'

export default function NodeUse({ node }: PanelProps) {
  return <Use of="node" id={node.id} />
}
