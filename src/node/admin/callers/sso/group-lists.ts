// A single sign-on session lists its user's groups, as the identity provider reports them. This file stores the lists
// that are too long for the session's cookie, which holds a list's digest instead (decision 0161). Every node keeps the
// lists in memory: a login sends its list to all nodes, a node that starts copies them, and a node that lacks one asks
// for it. If no node has a list, its sessions have ended. A session never continues with fewer groups.

import type { NodeId } from '#foundation/base/brand.ts'
import type { Clock } from '#foundation/env/env.ts'
import { defineRpc } from '#log/peers/define-rpc.ts'
import { jsonBody } from '#log/peers/rpc-bodies.ts'
import type { RpcTransport } from '#log/peers/rpc.ts'
import { json } from '#foundation/protocol/json.ts'
import { hmacSha256 } from '#foundation/security/crypto/mac.ts'

/** For all lists together, as JSON. Users with the same groups share a list. */
export const GROUP_LISTS_CHARACTERS_MAX = 8 * 1024 * 1024
const PAGE_CHARACTERS = 64 * 1024
const TIMEOUT_MS = 1_000

const GROUP_LIST = json.object({ groups: json.array(json.string), expiresMs: json.number })
type GroupList = json.Infer<typeof GROUP_LIST>

export const ADD_GROUP_LIST_RPC = defineRpc({
  name: 'SESSION_GROUPS',
  kind: 0,
  request: jsonBody(GROUP_LIST),
  response: jsonBody(json.oneOf(null)),
})

/** The request is a digest. */
export const FIND_GROUP_LIST_RPC = defineRpc({
  name: 'SESSION_GROUPS',
  kind: 1,
  request: jsonBody(json.string),
  response: jsonBody(json.nullable(GROUP_LIST)),
})

/** Returns the next lists after the request's digest, in the order of their digests. An empty page is the last. */
export const COPY_GROUP_LISTS_RPC = defineRpc({
  name: 'SESSION_GROUPS',
  kind: 2,
  request: jsonBody(json.string),
  response: jsonBody(json.array(GROUP_LIST)),
})

export interface GroupListsOptions {
  readonly clock: Clock
  readonly calls: RpcTransport
  /** The other nodes. */
  readonly peers: () => readonly NodeId[]
}

interface StoredList {
  /** JSON, which takes less memory than an array of short strings. */
  readonly text: string
  /** Wall-clock time. */
  readonly expiresMs: number
}

const digestOf = (text: string): string =>
  Buffer.from(hmacSha256(Buffer.from('groups'), [Buffer.from(text)])).toString('base64url')
const listOf = ({ text, expiresMs }: StoredList): GroupList => ({ groups: JSON.parse(text) as string[], expiresMs })

export class SessionGroupLists {
  readonly #options: GroupListsOptions
  /** By digest, in the order in which they were last stored. */
  readonly #lists = new Map<string, StoredList>()
  /** By digest. A page sends many requests at once, and they share one search. */
  readonly #searches = new Map<string, Promise<unknown>>()
  #characters = 0

  constructor(options: GroupListsOptions) {
    this.#options = options
    ADD_GROUP_LIST_RPC.serve(options.calls, (list) => {
      this.#store(list)
      return null
    })
    FIND_GROUP_LIST_RPC.serve(options.calls, (digest) => this.#local(digest) ?? null)
    COPY_GROUP_LISTS_RPC.serve(options.calls, (digest) => this.#pageAfter(digest))
  }

  /** Returns the list's digest. Needs no other node. */
  async add(groups: readonly string[], expiresMs: number): Promise<string> {
    const { calls, peers } = this.#options
    const list = { groups, expiresMs }
    const digest = this.#store(list)
    await Promise.all(peers().map((peer) => ADD_GROUP_LIST_RPC.tryCall(calls, peer, list, TIMEOUT_MS)))
    return digest
  }

  /** Returns undefined if no reachable node has the list. */
  async find(digest: string): Promise<readonly string[] | undefined> {
    if (!this.#lists.has(digest)) {
      const search = this.#searches.get(digest) ?? this.#search(digest).finally(() => this.#searches.delete(digest))
      this.#searches.set(digest, search)
      await search
    }
    return this.#local(digest)?.groups
  }

  /** Call this when the node starts, so that the lists outlast a rolling restart. */
  async copyFromPeers(): Promise<void> {
    const { calls, peers } = this.#options
    for (const peer of peers()) {
      for (let after: string | undefined = ''; after !== undefined;) {
        const page: readonly GroupList[] = (await COPY_GROUP_LISTS_RPC.tryCall(calls, peer, after, TIMEOUT_MS)) ?? []
        after = page.map((list) => this.#store(list)).at(-1)
      }
    }
  }

  #search(digest: string): Promise<unknown> {
    const { calls, peers } = this.#options
    const ask = async (peer: NodeId): Promise<void> => {
      const list = await FIND_GROUP_LIST_RPC.tryCall(calls, peer, digest, TIMEOUT_MS)
      if (list !== undefined && list !== null) this.#store(list)
    }
    return Promise.all(peers().map(ask))
  }

  /**
   * An expired list is still returned, because its digest proves that it is right, and the cookie has its own expiry.
   */
  #local(digest: string): GroupList | undefined {
    const stored = this.#lists.get(digest)
    return stored && listOf(stored)
  }

  #pageAfter(after: string): GroupList[] {
    const page: GroupList[] = []
    let characters = 0
    for (const digest of [...this.#lists.keys()].filter((key) => key > after).toSorted()) {
      if (characters >= PAGE_CHARACTERS) break
      const stored = this.#lists.get(digest)!
      characters += stored.text.length
      page.push(listOf(stored))
    }
    return page
  }

  #store({ groups, expiresMs }: GroupList): string {
    const text = JSON.stringify(groups)
    const digest = digestOf(text)
    const stored = { text, expiresMs: Math.max(expiresMs, this.#lists.get(digest)?.expiresMs ?? 0) }
    this.#delete(digest)
    const nowMs = this.#options.clock.nowMs()
    for (const [oldest, list] of this.#lists) {
      if (nowMs < list.expiresMs && this.#characters + text.length <= GROUP_LISTS_CHARACTERS_MAX) break
      this.#delete(oldest)
    }
    this.#lists.set(digest, stored)
    this.#characters += text.length
    return digest
  }

  #delete(digest: string): void {
    this.#characters -= this.#lists.get(digest)?.text.length ?? 0
    this.#lists.delete(digest)
  }
}
