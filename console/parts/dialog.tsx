// Modal dialogs, built on the browser's `<dialog>`, which traps the focus and closes on Escape.

import type { ComponentChildren } from 'preact'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { CONSENT_ADVICE } from '#node/admin/api-path.ts'
import { ApiError } from '../api/client.ts'
import { useApp } from '../live/app.ts'
import { useObservable } from '../live/use-observable.ts'
import { WarningBanner } from './state.tsx'

const MAY_BE_DONE = 'The change may have been made, so check before you try again.'
export const MAY_BE_STORED = 'The message may have been stored, so look at the topic before you send it again.'

export function Dialog(props: {
  readonly title: string
  readonly wide?: boolean
  readonly onClose: () => void
  readonly children: ComponentChildren
}) {
  const dialog = useRef<HTMLDialogElement>(null)
  useEffect(() => {
    const opener = document.activeElement
    dialog.current?.showModal()
    // The browser restores the focus only if the dialog is closed, and not if it is removed.
    return () => queueMicrotask(() => opener instanceof HTMLElement && opener.focus({ preventScroll: true }))
  }, [])
  return (
    <dialog ref={dialog} class={props.wide === true ? 'wide' : ''} aria-label={props.title} onClose={props.onClose}>
      <h2>{props.title}</h2>
      {props.children}
    </dialog>
  )
}

/** A dialog that submits an action. If the node rejects it, the dialog shows the error and stays open. */
export function FormDialog(props: {
  readonly title: string
  /** The label of the submit button. */
  readonly action: string
  /** The label of the button that closes the dialog. Default: Cancel. */
  readonly closeLabel?: string
  readonly danger?: boolean
  readonly wide?: boolean
  readonly ready?: boolean
  /** `consent` is true if the dialog shows a refusal for lack of consent, and the user submits again. */
  readonly act: (consent: boolean) => Promise<void>
  /** What to say if the action has failed, but may have taken effect. */
  readonly ifOutcomeUnknown?: string
  /** A further button, before the submit button. */
  readonly otherAction?: ComponentChildren
  /** If given, a refusal is shown only as long as this is the value that caused it. */
  readonly input?: unknown
  readonly onClose: () => void
  readonly children: ComponentChildren
}) {
  const [problem, setProblem] = useState<{ readonly error: ApiError; readonly input: unknown }>()
  const shown = problem?.input === props.input || problem?.error.isOutcomeUnknown ? problem?.error : undefined
  const consent = shown?.code === 'CONSENT_REQUIRED'
  const [busy, setBusy] = useState(false)
  const { done } = useApp()
  const form = useRef<HTMLFormElement>(null)
  // `busy` disables the button only at the next render, which a second submit can precede.
  const isActing = useRef(false)
  useLayoutEffect(() => form.current?.querySelector('[role=alert]')?.scrollIntoView({ block: 'center' }), [problem])
  const explain = ({ message, isOutcomeUnknown }: ApiError): string => {
    const cause = message.replace(CONSENT_ADVICE, '')
    return isOutcomeUnknown ? `${props.ifOutcomeUnknown ?? MAY_BE_DONE} The cause: ${cause}` : cause
  }
  const submit = async (): Promise<void> => {
    if (isActing.current) return
    isActing.current = true
    setBusy(true)
    try {
      await props.act(consent)
      props.onClose()
    } catch (error) {
      if (!(error instanceof ApiError)) throw error
      // The user may have closed the dialog while waiting.
      if (form.current === null) done.say(`${props.title}: ${explain(error)}`)
      isActing.current = false
      setProblem({ error, input: props.input })
      setBusy(false)
    }
  }
  return (
    <Dialog title={props.title} wide={props.wide === true} onClose={props.onClose}>
      <form
        ref={form}
        onSubmit={(event) => {
          event.preventDefault()
          void submit()
        }}
      >
        <OutageNotice />
        {props.children}
        {shown !== undefined && (
          <p class="problem" role="alert">
            {explain(shown)}
          </p>
        )}
        <footer>
          <button type="button" onClick={props.onClose}>
            {props.closeLabel ?? 'Cancel'}
          </button>
          {props.otherAction}
          <button
            type="submit"
            class={props.danger === true || consent ? 'danger' : 'primary'}
            disabled={busy || props.ready === false}
            onClick={ignoreSecondClick}
          >
            {consent ? `${props.action} anyway` : props.action}
          </button>
        </footer>
      </form>
    </Dialog>
  )
}

/** The dialog covers the page's own banner, and holds back the failover. */
function OutageNotice() {
  if (useObservable(useApp().live.connection) !== 'lost') return null
  return (
    <WarningBanner>
      This node is not responding. The dialog keeps your input until the node is back. If you close it, the console
      tries another node.
    </WarningBanner>
  )
}

/** The first click of a double click may have opened the dialog under the pointer, or already have got its response. */
function ignoreSecondClick(event: MouseEvent): void {
  if (event.detail > 1) event.preventDefault()
}

export function Field(props: { readonly label: string; readonly help?: string; readonly children: ComponentChildren }) {
  return (
    <label class="field">
      <span>{props.label}</span>
      {props.children}
      {props.help !== undefined && <small>{props.help}</small>}
    </label>
  )
}
