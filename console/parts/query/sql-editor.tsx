// The place of the SQL editor, whose script is loaded when this component first appears.

import { useEffect, useRef, useState } from 'preact/hooks'
import type { Editor, EditorOptions } from '../../editor/editor.ts'

/** `text` is only the initial text. The editor that `onReady` receives can change it. */
export function SqlEditor(props: EditorOptions & { readonly onReady: (editor: Editor) => void }) {
  const host = useRef<HTMLDivElement>(null)
  const [failure, setFailure] = useState<string>()
  const latest = useRef(props)
  latest.current = props
  useEffect(() => {
    let editor: Editor | undefined
    const load = async (): Promise<void> => {
      const { createEditor } = await import('../../editor/editor.ts')
      if (host.current === null) return
      editor = createEditor(host.current, {
        text: latest.current.text,
        catalog: {
          topics: () => latest.current.catalog.topics(),
          columnsOf: (topic) => latest.current.catalog.columnsOf(topic),
        },
        onChange: (text) => latest.current.onChange(text),
        onRun: () => latest.current.onRun(),
      })
      latest.current.onReady(editor)
    }
    load().catch((error: unknown) => setFailure(String(error)))
    return () => editor?.destroy()
  }, [])
  if (failure === undefined) return <div class="sql-editor" ref={host} data-search />
  return (
    <div class="empty problem" role="alert">
      <strong>The editor could not be loaded</strong>
      <p>The node may be down, or may have been upgraded since this page was opened. {failure}</p>
      <button type="button" onClick={() => location.reload()}>
        Reload the page
      </button>
    </div>
  )
}
