// The operations for which GSS-API has no function, through MIT's own krb5 API.

import type Koffi from 'koffi'
import type { Handle, Library } from './library.ts'

const KRB5_KT_END = -1_765_328_202
/** Room for a `krb5_creds` or a `krb5_keytab_entry`, which only the library reads and writes. */
const STRUCT_BYTES = 256
/** The position of the principal in a `krb5_keytab_entry`, on a 64-bit system. */
const ENTRY_PRINCIPAL_OFFSET = 8

export class KerberosError extends Error {
  /** Kerberos's error code, or an errno. 0 if there is none. */
  readonly code: number

  constructor(message: string, code = 0) {
    super(message)
    this.code = code
  }
}

/** Registers what frees one of the library's objects. The caller runs these in reverse order. */
export type Defer = (release: () => void) => void

type Krb5Function = (context: unknown, ...parameters: unknown[]) => unknown

function declare(library: Library) {
  const krb5 = (result: string, name: string, parameters: string): Krb5Function =>
    library.func(`${result} krb5_${name}(void *context, ${parameters})`)
  return {
    initContext: library.func('int32_t krb5_init_context(_Out_ void **context)'),
    freeContext: library.func('void krb5_free_context(void *context)'),
    errorMessage: krb5('void *', 'get_error_message', 'int32_t code'),
    freeErrorMessage: krb5('void', 'free_error_message', 'void *message'),
    defaultRealm: krb5('int32_t', 'get_default_realm', '_Out_ void **realm'),
    freeDefaultRealm: krb5('void', 'free_default_realm', 'void *realm'),
    parseName: krb5('int32_t', 'parse_name', 'const char *name, _Out_ void **principal'),
    isSamePrincipal: krb5('uint32_t', 'principal_compare', 'void *one, void *other'),
    freePrincipal: krb5('void', 'free_principal', 'void *principal'),
    openKeytab: krb5('int32_t', 'kt_resolve', 'const char *name, _Out_ void **keytab'),
    closeKeytab: krb5('int32_t', 'kt_close', 'void *keytab'),
    startEntries: krb5('int32_t', 'kt_start_seq_get', 'void *keytab, _Out_ void **cursor'),
    nextEntry: krb5('int32_t', 'kt_next_entry', 'void *keytab, void *entry, _Inout_ void **cursor'),
    endEntries: krb5('int32_t', 'kt_end_seq_get', 'void *keytab, _Inout_ void **cursor'),
    addEntry: krb5('int32_t', 'kt_add_entry', 'void *keytab, void *entry'),
    freeEntry: krb5('int32_t', 'free_keytab_entry_contents', 'void *entry'),
    openCache: krb5('int32_t', 'cc_resolve', 'const char *name, _Out_ void **cache'),
    openDefaultCache: krb5('int32_t', 'cc_default', '_Out_ void **cache'),
    findCache: krb5('int32_t', 'cc_cache_match', 'void *principal, _Out_ void **cache'),
    cachePrincipal: krb5('int32_t', 'cc_get_principal', 'void *cache, _Out_ void **principal'),
    initializeCache: krb5('int32_t', 'cc_initialize', 'void *cache, void *principal'),
    storeTicket: krb5('int32_t', 'cc_store_cred', 'void *cache, void *ticket'),
    moveCache: krb5('int32_t', 'cc_move', 'void *from, void *to'),
    closeCache: krb5('int32_t', 'cc_close', 'void *cache'),
    destroyCache: krb5('int32_t', 'cc_destroy', 'void *cache'),
    renewTicket: krb5('int32_t', 'get_renewed_creds', 'void *ticket, void *client, void *cache, void *service'),
    freeTicket: krb5('void', 'free_cred_contents', 'void *ticket'),
  }
}

/** Returns what opens a context, which reads krb5.conf. It throws KerberosError, as do the context's methods. */
export function krb5Bindings(koffi: typeof Koffi, library: Library): (defer: Defer) => Krb5Context {
  const functions = declare(library)
  return (defer) => new Krb5Context(koffi, functions, defer)
}

export class Krb5Context {
  readonly #koffi: typeof Koffi
  readonly #krb5: ReturnType<typeof declare>
  readonly #defer: Defer
  readonly #context: unknown

  constructor(koffi: typeof Koffi, krb5: ReturnType<typeof declare>, defer: Defer) {
    const context: Handle = [null]
    const code = krb5.initContext(context) as number
    if (code !== 0) throw new KerberosError(`krb5.conf can not be read: Kerberos error ${code}`, code)
    defer(() => krb5.freeContext(context[0]))
    this.#koffi = koffi
    this.#krb5 = krb5
    this.#defer = defer
    this.#context = context[0]
  }

  defaultRealm(): string | undefined {
    const realm: Handle = [null]
    if (this.#krb5.defaultRealm(this.#context, realm) !== 0) return undefined
    this.#defer(() => this.#krb5.freeDefaultRealm(this.#context, realm[0]))
    return this.#koffi.decode.string(realm[0])
  }

  /** Copies the keys of one principal, and counts them. A MEMORY keytab as `to` lasts until the releases run. */
  copyKeys(principal: string, { from, to }: { readonly from: string; readonly to: string }): number {
    const krb5 = this.#krb5
    const wanted = this.#open(krb5.parseName, krb5.freePrincipal, principal)
    const source = this.#open(krb5.openKeytab, krb5.closeKeytab, from)
    const copy = this.#open(krb5.openKeytab, krb5.closeKeytab, to)
    const cursor: Handle = [null]
    this.#check(krb5.startEntries(this.#context, source, cursor))
    this.#defer(() => krb5.endEntries(this.#context, source, cursor))
    const entry = Buffer.alloc(STRUCT_BYTES)
    let count = 0
    for (let code; (code = krb5.nextEntry(this.#context, source, entry, cursor)) !== KRB5_KT_END;) {
      this.#check(code)
      const isWanted = krb5.isSamePrincipal(this.#context, wanted, entry.readBigUInt64LE(ENTRY_PRINCIPAL_OFFSET)) !== 0
      const added = isWanted ? krb5.addEntry(this.#context, copy, entry) : 0
      krb5.freeEntry(this.#context, entry)
      this.#check(added)
      if (isWanted) count++
    }
    return count
  }

  /** Renews the ticket-granting ticket of a cache, like `kinit -R`. */
  renewTicket(name: string, principal: string): void {
    const krb5 = this.#krb5
    const cache = this.#openCache(name, principal)
    const client = this.#open(krb5.cachePrincipal, krb5.freePrincipal, cache)
    const ticket = Buffer.alloc(STRUCT_BYTES)
    this.#check(krb5.renewTicket(this.#context, ticket, client, cache, null))
    this.#defer(() => krb5.freeTicket(this.#context, ticket))
    // Other programs read the cache too. From version 1.20 on, a move replaces it atomically.
    const staged: Handle = [null]
    this.#check(krb5.openCache(this.#context, 'MEMORY:renewed', staged))
    try {
      this.#check(krb5.initializeCache(this.#context, staged[0], client))
      this.#check(krb5.storeTicket(this.#context, staged[0], ticket))
      this.#check(krb5.moveCache(this.#context, staged[0], cache))
    } catch (error) {
      krb5.destroyCache(this.#context, staged[0])
      throw error
    }
  }

  destroyCache(name: string): void {
    const cache: Handle = [null]
    this.#check(this.#krb5.openCache(this.#context, name, cache))
    this.#check(this.#krb5.destroyCache(this.#context, cache[0]))
  }

  /** Without a name, it is the principal's among the user's caches, and without a principal the default one. */
  #openCache(name: string, principal: string): unknown {
    const krb5 = this.#krb5
    if (name !== '') return this.#open(krb5.openCache, krb5.closeCache, name)
    if (principal === '') return this.#open(krb5.openDefaultCache, krb5.closeCache)
    return this.#open(krb5.findCache, krb5.closeCache, this.#open(krb5.parseName, krb5.freePrincipal, principal))
  }

  /** Calls a function whose last parameter receives a new object. */
  #open(open: Krb5Function, release: Krb5Function, ...parameters: unknown[]): unknown {
    const handle: Handle = [null]
    this.#check(open(this.#context, ...parameters, handle))
    this.#defer(() => release(this.#context, handle[0]))
    return handle[0]
  }

  #check(code: unknown): void {
    if (code === 0) return
    const message = this.#krb5.errorMessage(this.#context, code)
    this.#defer(() => this.#krb5.freeErrorMessage(this.#context, message))
    throw new KerberosError(this.#koffi.decode.string(message), code as number)
  }
}
