// How many instances a service has and how large they are, where the cluster may decide that.
import { Scaled } from '../efficiency/scaled'
import { Sizes } from '../efficiency/sizes'
import type { PanelProps } from './panel'
import '../efficiency/efficiency.css'

export default function ServiceScaling({ service: s }: PanelProps) {
  return (
    <div className="efficiency">
      {s.kind !== 'service' && (
        <>
          <h2>Autoscaling</h2>
          <Scaled id={s.id} />
        </>
      )}
      <h2>Right-sizing</h2>
      <Sizes id={s.id} />
    </div>
  )
}
