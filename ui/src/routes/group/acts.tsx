// What can be done with a group as a whole. Each act first shows what the cluster would do.
import { useId, useState } from 'react'
import { useQueryClient } from '@tanstack/react-query'
import * as groups from '../../api/groups'
import type { GroupDeployment } from '../../api/types'
import { Confirm } from '../../design/confirm'
import { say } from '../../design/feedback'
import { foreseen } from '../../design/foreseen'

const withForce = (command: string) => ({ command, forced: `${command} --force` })

export function useActs() {
  const cache = useQueryClient()
  const done = (text: string) => () => {
    void cache.invalidateQueries({ queryKey: ['groups'] })
    say(text)
  }
  return {
    scaling: (id: string, factor: number) =>
      foreseen(
        { title: `Scale ${id}?`, act: 'Scale', danger: factor < 1, ...withForce(groups.cli.scale(id, factor)) },
        groups.scale(id, factor),
        done(`Scaling ${id}.`),
      ),
    rollingBack: (id: string, version: string) =>
      foreseen(
        {
          title: `Roll ${id} back?`,
          act: 'Roll back',
          danger: true,
          body: (
            <p>
              The group gets the definitions of {version ? 'that version' : 'before its last deployment'}. No job runs,
              so a migration is not undone.
            </p>
          ),
          ...withForce(groups.cli.rollBack(id, version)),
        },
        groups.rollBack(id, version),
        done(`Rolling ${id} back.`),
      ),
    cancelling: (d: GroupDeployment) =>
      foreseen(
        {
          title: `Stop the deployment of ${d.group} here?`,
          act: 'Stop here',
          danger: true,
          body: <p>What is done stays, and the later steps never happen. You can roll back afterwards.</p>,
          command: groups.cli.cancel(d.id),
        },
        groups.cancel(d.id),
        done(`The deployment of ${d.group} has ended.`),
      ),
    removing: (id: string) =>
      foreseen(
        {
          title: `Remove ${id}?`,
          act: 'Remove',
          danger: true,
          typed: id.slice(1),
          body: (
            <p>Its apps and pods are deleted. Persistent volumes, jobs, secrets and installed packages are kept.</p>
          ),
          ...withForce(groups.cli.remove(id)),
        },
        groups.remove(id),
        done(`Removing ${id}.`),
      ),
  }
}

export function ScaleDialog({ id, close }: { id: string; close: () => void }) {
  const field = useId()
  const [text, setText] = useState('2')
  const valid = /^\d{1,4}(\.\d{1,4})?$/.test(text)
  const question = useActs().scaling(id, valid ? Number(text) : 1)
  const body = (
    <>
      <div className="field">
        <label htmlFor={field}>Multiply the instances of every app by</label>
        <input
          id={field}
          inputMode="decimal"
          value={text}
          aria-invalid={!valid}
          onChange={e => setText(e.target.value.trim())}
        />
        {!valid && <p className="field-error">Enter a number such as 2 or 0.5. 0 stops all apps.</p>}
      </div>
      {valid && question.body}
    </>
  )
  return <Confirm question={{ ...question, body, blocked: !valid }} close={close} />
}
