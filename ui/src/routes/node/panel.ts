import type { Node } from '../../api/types'

// PanelProps is what the page of a node gives to each of its tabs.
export interface PanelProps {
  node: Node
}
