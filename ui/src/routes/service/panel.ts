import type { Service } from '../../api/types'

// PanelProps is what the page of an app or a service gives to each of its tabs.
export interface PanelProps {
  service: Service
}
