// Declares the C functions of MIT Kerberos that belong to GSS-API (RFC 2744), and calls them through the package koffi.

import { krb5Bindings } from './krb5.ts'
import { loadKerberosLibrary } from './library.ts'

/** A `gss_buffer_desc` that the library fills in. */
export interface OutputBuffer {
  length: number
  value: bigint | null
}

/** A GSS-API function. It returns the major status, and stores the minor status, which is Kerberos's error code. */
export type GssFunction = (minor: [number], ...parameters: unknown[]) => number

export type GssBindings = Awaited<ReturnType<typeof loadBindings>>

/** Rejects with advice if koffi or the library is missing. Call it once in a thread, because it names C types. */
export async function loadBindings() {
  const { koffi, library } = await loadKerberosLibrary()
  koffi.struct('Bytes', { length: 'size_t', value: 'void *' })
  koffi.struct('StoreEntry', { key: 'const char *', value: 'const char *' })
  koffi.struct('Store', { count: 'uint32_t', elements: 'StoreEntry *' })
  const gss = (name: string, ...parameters: string[]): GssFunction =>
    library.func(`uint32_t gss_${name}(_Out_ int32_t *minor, ${parameters.join(', ')})`)
  const constant = (name: string): bigint => koffi.decode(library.symbol(name), 'void *') as bigint
  return {
    principalNameType: constant('GSS_KRB5_NT_PRINCIPAL_NAME'),
    /** Kerberos 5 alone, without SPNEGO, IAKERB or the system's plugins. */
    kerberosMechanism: constant('gss_mech_set_krb5'),
    kerberosMechanismId: constant('gss_mech_krb5'),
    serviceNameType: constant('GSS_C_NT_HOSTBASED_SERVICE'),
    importName: gss('import_name', 'Bytes *text, void *type, _Out_ void **name'),
    displayName: gss('display_name', 'void *name, _Out_ Bytes *text, void *type'),
    acquireCredential: gss(
      'acquire_cred_from',
      'void *name, uint32_t seconds, void *mechanisms, int usage, Store *store',
      '_Out_ void **credential, void *actualMechanisms, _Out_ uint32_t *actualSeconds',
    ),
    initContext: gss(
      'init_sec_context',
      'void *credential, _Inout_ void **context, void *target, void *mechanism, uint32_t flags, uint32_t seconds',
      'void *channelBindings, Bytes *token, void *actualMechanism, _Out_ Bytes *next, void *actualFlags, void *left',
    ),
    acceptContext: gss(
      'accept_sec_context',
      '_Inout_ void **context, void *credential, Bytes *token, void *channelBindings, _Out_ void **client',
      'void *mechanism, _Out_ Bytes *reply, void *flags, void *seconds, void *delegatedCredential',
    ),
    exportContext: gss('export_sec_context', '_Inout_ void **context, _Out_ Bytes *exported'),
    importContext: gss('import_sec_context', 'Bytes *exported, _Out_ void **context'),
    wrap: gss('wrap', 'void *context, int encrypts, uint32_t qop, Bytes *message, void *encrypted, _Out_ Bytes *token'),
    unwrap: gss('unwrap', 'void *context, Bytes *token, _Out_ Bytes *message, void *encrypted, void *qop'),
    displayStatus: gss(
      'display_status',
      'int32_t status, int type, void *mechanism, _Inout_ uint32_t *position, _Out_ Bytes *text',
    ),
    releaseName: gss('release_name', '_Inout_ void **name'),
    releaseCredential: gss('release_cred', '_Inout_ void **credential'),
    releaseBuffer: gss('release_buffer', 'Bytes *buffer'),
    deleteContext: gss('delete_sec_context', '_Inout_ void **context, void *token'),
    copyOf: ({ value, length }: OutputBuffer): Uint8Array =>
      length === 0 ? new Uint8Array(0) : (koffi.decode(value, 'uint8_t', length) as Uint8Array),
    krb5: krb5Bindings(koffi, library),
  }
}
