// Before a node is stopped for a while: what it leads moves to the others, so that no client waits.

import { useState } from 'preact/hooks'
import type { NodeStatus } from '../api/types.ts'
import { useApp } from '../live/app.ts'
import { FormDialog } from './dialog.tsx'

const WHAT = [
  'What it leads moves to other nodes, and no client notices.',
  'Then it can be stopped, for an update for example.',
  'It keeps its copies up to date, and leads nothing until you undo this.',
].join(' ')

export function Drain({ node }: { readonly node: NodeStatus }) {
  const { api, done } = useApp()
  const [asking, setAsking] = useState(false)
  const { nodeId, draining } = node
  const act = async (): Promise<void> => {
    await api.send('POST', '/cluster/drain', { node: nodeId, undo: draining })
    done.say(
      draining ? `Node ${nodeId} takes part again.` : `What node ${nodeId} leads moves to others.`,
    )
  }
  return (
    <>
      <button type="button" class="quiet" onClick={() => setAsking(true)}>
        {draining ? 'Undo draining' : 'Drain'}
        <span class="hidden"> node {nodeId}</span>
      </button>
      {asking && (
        <FormDialog
          title={draining ? `Let node ${nodeId} lead again?` : `Drain node ${nodeId}?`}
          action={draining ? 'Let it lead' : 'Drain'}
          act={act}
          onClose={() => setAsking(false)}
        >
          <p>{draining ? 'It gets back what it led before, a little at a time.' : WHAT}</p>
        </FormDialog>
      )}
    </>
  )
}
