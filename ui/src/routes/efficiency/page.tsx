// How well the machines are used, and the ways to use them better.
import { useNavigate } from '@tanstack/react-router'
import { Denied } from '../../design/feedback'
import { Tabs } from '../../design/tabs'
import { useRefusal } from '../../session'
import { useAddress } from '../list'
import { Moves } from './moves'
import { Pools } from './pools'
import { ReportPanel } from './report'
import { Scaled } from './scaled'
import { Sizes } from './sizes'
import { WhatIfPanel } from './whatif'
import './efficiency.css'

const panels = [
  { key: 'report', title: 'Report', what: 'the report', panel: ReportPanel },
  { key: 'sizes', title: 'Right-sizing', what: 'sizes', panel: Sizes },
  { key: 'scaled', title: 'Autoscaling', what: 'autoscaling', panel: Scaled },
  { key: 'pools', title: 'Pools', what: 'pools', nodes: true, panel: Pools },
  { key: 'moves', title: 'Rebalancing', what: 'rebalancing', nodes: true, panel: Moves },
  { key: 'whatif', title: 'What if', what: 'scenarios', nodes: true, panel: WhatIfPanel },
]

export function Efficiency() {
  const [{ tab }] = useAddress()
  const navigate = useNavigate()
  const seesNodes = useRefusal('', 'read', '/nodes') === ''
  const first = panels.find(p => seesNodes || !p.nodes)!
  const chosen = panels.find(p => p.key === tab) ?? first
  const noApps = useRefusal(`Seeing ${chosen.what}`, 'read', '/apps', chosen.nodes ? '/' : ''),
    noNodes = useRefusal(`Seeing ${chosen.what}`, 'read', '/nodes')
  const refused = (chosen.key === 'pools' ? '' : noApps) || (chosen.nodes ? noNodes : '')
  return (
    <div className="screen">
      <h1>Efficiency</h1>
      <Tabs
        label="Efficiency"
        tabs={panels.filter(p => p === chosen || seesNodes || !p.nodes)}
        chosen={chosen.key}
        choose={key => void navigate({ to: '.', search: key === first.key ? {} : { tab: key } })}
      >
        <div className="efficiency">{refused ? <Denied what={chosen.what} why={refused} /> : <chosen.panel />}</div>
      </Tabs>
    </div>
  )
}
