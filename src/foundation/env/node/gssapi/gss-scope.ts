// Makes the calls of one request to the Kerberos library, and then frees everything that they have allocated.

import type { GssBindings, GssFunction, OutputBuffer } from './bindings.ts'
import { KerberosError, type Krb5Context } from './krb5.ts'
import type { Handle } from './library.ts'

export const GSS_S_COMPLETE = 0
export const GSS_S_CONTINUE_NEEDED = 1
const GSS_C_INDEFINITE = 0xffff_ffff
const GSS_C_GSS_CODE = 1
const GSS_C_MECH_CODE = 2
const USAGES = { initiate: 1, accept: 2 } as const

export const input = (value: Uint8Array) => ({ length: value.length, value })

/** All methods throw KerberosError. */
export class GssScope {
  readonly gss: GssBindings
  readonly #releases: (() => void)[] = []

  private constructor(gss: GssBindings) {
    this.gss = gss
  }

  static run<T>(gss: GssBindings, work: (scope: GssScope) => T): T {
    const scope = new GssScope(gss)
    try {
      return work(scope)
    } finally {
      for (const release of scope.#releases.toReversed()) release()
    }
  }

  krb5(): Krb5Context {
    return this.gss.krb5((release) => this.#releases.push(release))
  }

  importName(text: string, type = this.gss.principalNameType): bigint | null {
    const name = this.handle(this.gss.releaseName)
    this.call(this.gss.importName, input(Buffer.from(text)), type, name)
    return name[0]
  }

  /** `store` names the keytab and the caches, by the library's keys. The empty principal means any. */
  acquire(
    usage: keyof typeof USAGES,
    principal: string,
    store: Readonly<Record<string, string>>,
  ): { readonly credential: bigint | null; readonly leftSeconds: number } {
    const { gss } = this
    const name = principal === '' ? null : this.importName(principal)
    const credential = this.handle(gss.releaseCredential)
    const elements = Object.entries(store).map(([key, value]) => ({ key, value }))
    const seconds: [number] = [0]
    const wanted = [name, GSS_C_INDEFINITE, gss.kerberosMechanism, USAGES[usage]]
    const entries = elements.length === 0 ? null : { count: elements.length, elements }
    this.call(gss.acquireCredential, ...wanted, entries, credential, null, seconds)
    return { credential: credential[0], leftSeconds: seconds[0] }
  }

  importContext(exported: Uint8Array): Handle {
    const context = this.context()
    this.call(this.gss.importContext, input(exported), context)
    return context
  }

  exportContext(context: Handle): Uint8Array {
    return this.#bytesFrom((exported) => this.call(this.gss.exportContext, context, exported))
  }

  /** Signs the message, without encrypting it. */
  wrap([context]: Handle, message: Uint8Array): Uint8Array {
    return this.#bytesFrom((token) => this.call(this.gss.wrap, context, 0, 0, input(message), null, token))
  }

  unwrap([context]: Handle, token: Uint8Array): Uint8Array {
    return this.#bytesFrom((message) => this.call(this.gss.unwrap, context, input(token), message, null, null))
  }

  call(gssFunction: GssFunction, ...parameters: unknown[]): void {
    this.callExpecting(GSS_S_COMPLETE, gssFunction, ...parameters)
  }

  callExpecting(status: number, gssFunction: GssFunction, ...parameters: unknown[]): void {
    const minor: [number] = [0]
    const major = gssFunction(minor, ...parameters)
    if (major === status) return
    const detail = this.#statusText(minor[0], GSS_C_MECH_CODE)
    const isVague = /^(Success|Unknown (error|code).*)?$/.test(detail)
    throw new KerberosError(isVague ? this.#statusText(major, GSS_C_GSS_CODE) : detail, minor[0])
  }

  context(): Handle {
    return this.handle(this.gss.deleteContext, null)
  }

  handle(release: GssFunction, ...releaseParameters: unknown[]): Handle {
    const handle: Handle = [null]
    this.#releases.push(() => {
      if (handle[0] !== null) release([0], handle, ...releaseParameters)
    })
    return handle
  }

  buffer(): OutputBuffer {
    const buffer = { length: 0, value: null }
    this.#releases.push(() => this.gss.releaseBuffer([0], buffer))
    return buffer
  }

  #bytesFrom(fill: (buffer: OutputBuffer) => void): Uint8Array {
    const buffer = this.buffer()
    fill(buffer)
    return this.gss.copyOf(buffer)
  }

  /** Empty if the library does not know the status. */
  #statusText(status: number, type: number): string {
    return Buffer.from(this.#bytesFrom((text) => this.gss.displayStatus([0], status, type, null, [0], text))).toString()
  }
}
