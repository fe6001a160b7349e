// The dialog that lists the keyboard shortcuts.

import type { ViewShortcut } from '../live/keys.ts'
import { Dialog } from './dialog.tsx'

export function Help(props: { readonly views: readonly ViewShortcut[]; readonly onClose: () => void }) {
  const keys = [
    ...props.views.map(({ key, name }) => ({ keys: ['g', key], does: `Go to ${name}` })),
    { keys: ['/'], does: 'Search on this page' },
    { keys: ['Ctrl', '↵'], does: 'Run the query in the editor' },
    { keys: ['Tab'], does: 'Move to the next control' },
    { keys: ['Esc'], does: 'Close the dialog' },
    { keys: ['?'], does: 'Show this list' },
  ]
  return (
    <Dialog title="Keyboard shortcuts" onClose={props.onClose}>
      <dl class="keys">
        {keys.map(({ keys: pressed, does }) => (
          <div key={does}>
            <dt>
              {pressed.map((key) => (
                <kbd key={key}>{key}</kbd>
              ))}
            </dt>
            <dd>{does}</dd>
          </div>
        ))}
      </dl>
      <footer>
        <button type="button" class="primary" onClick={props.onClose}>
          Close
        </button>
      </footer>
    </Dialog>
  )
}
