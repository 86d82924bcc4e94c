import { useState } from 'react'
import { changeUser, peopleCli } from '../../api/people'
import type { User } from '../../api/types'
import { Confirm, type Question } from '../../design/confirm'
import { say } from '../../design/feedback'
import { grantEdits, grantText, parseGrants } from './access'
import { GrantLines, useChanged } from './fields'

// EditGrants edits a user's own permissions.
export function EditGrants({ user, close }: { user: User; close: () => void }) {
  const [text, setText] = useState(grantText(user.grants))
  const changed = useChanged()
  const grants = parseGrants(text)
  const change = grantEdits(user.grants, grants ?? user.grants)
  const question: Question = {
    title: `What ${user.id} may do`,
    act: 'Save',
    blocked: change.grant.length + change.revoke.length === 0,
    command: peopleCli.edit('user', user.id, change),
    body: (
      <div>
        <GrantLines label="Permissions" who="This user" value={text} change={setText} />
        {user.groups && <p>They also have the permissions of their groups: {user.groups.join(', ')}.</p>}
      </div>
    ),
    run: async () => {
      await changeUser(user.id, change)
      changed()
      say(`Saved ${user.id}.`)
    },
  }
  return <Confirm question={question} close={close} />
}
