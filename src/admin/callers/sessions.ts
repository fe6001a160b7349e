// Who has logged in to the console of this node: a browser keeps the number of its session as a cookie that no script can read. A session
// ends after a while, when its user logs out, and when that user is deleted or gets another password.

import type { UserImage } from '../../controller/metadata/metadata-image.ts'
import type { Clock, Random } from '../../env/env.ts'
import { SESSION_HOURS_MAX } from './ways.ts'

export const SESSIONS_MAX = 1_000
export const SESSIONS_OF_USER_MAX = 20
const HOUR_MS = 3_600_000
const ID_BYTES = 32

interface Session {
  readonly user: string
  /** What the user had when the session began. */
  readonly credentials: UserImage
  readonly endsMs: number
}

export class Sessions {
  readonly #env: { readonly clock: Clock; readonly random: Random }
  /** The oldest first. */
  readonly #sessions = new Map<string, Session>()

  constructor(env: { readonly clock: Clock; readonly random: Random }) {
    this.#env = env
  }

  /** Returns its number. Where there are too many, the oldest makes room: of the same user, if that has many. */
  open(user: string, credentials: UserImage): string {
    const own = [...this.#sessions].filter(([, session]) => session.user === user)
    const crowd = own.length >= SESSIONS_OF_USER_MAX ? own : [...this.#sessions]
    const max = crowd === own ? SESSIONS_OF_USER_MAX : SESSIONS_MAX
    const [oldest] = crowd
    if (oldest !== undefined && crowd.length >= max) this.#sessions.delete(oldest[0])
    const { clock, random } = this.#env
    const id = Buffer.from(random.bytes(ID_BYTES)).toString('base64url')
    const endsMs = clock.monotonicMs() + SESSION_HOURS_MAX * HOUR_MS
    this.#sessions.set(id, { user, credentials, endsMs })
    return id
  }

  /** Whose it is; undefined where there is none, or it has ended. */
  userOf(id: string, users: ReadonlyMap<string, UserImage>): string | undefined {
    const session = this.#sessions.get(id)
    if (session === undefined) return undefined
    const { user, credentials, endsMs } = session
    const isOver = this.#env.clock.monotonicMs() >= endsMs
    if (!isOver && areSame(credentials, users.get(user))) return user
    this.#sessions.delete(id)
    return undefined
  }

  close(id: string): void {
    this.#sessions.delete(id)
  }
}

/** Whether the user is there, with the same password. A node that begins anew from a snapshot has the same ones in other objects. */
export function areSame(before: UserImage, now: UserImage | undefined): boolean {
  if (before === now) return true
  return (
    before.size === now?.size &&
    [...before].every(([mechanism, { storedKey }]) => {
      const other = now.get(mechanism)
      return other !== undefined && Buffer.compare(other.storedKey, storedKey) === 0
    })
  )
}
