// Loads MIT's Kerberos library into the process.
//
// Node exports its own OpenSSL, and the dynamic linker prefers those functions to their namesakes in the system's. RHEL
// 8 links Kerberos with OpenSSL 1.1.1, so the first login would mix the two versions and crash. Deep binding
// (RTLD_DEEPBIND) makes the library prefer its own dependencies.

import type Koffi from 'koffi'
import { messageOfError } from '#foundation/base/error-text.ts'

const LIBRARY = 'libgssapi_krb5.so.2'

export type Library = ReturnType<typeof Koffi.load>

/** An output parameter for a pointer to one of the library's objects. */
export type Handle = [pointer: bigint | null]

/** Rejects with advice if koffi or the library is missing, or if the library would crash. */
export async function loadKerberosLibrary(): Promise<{ readonly koffi: typeof Koffi; readonly library: Library }> {
  const { default: koffi } = await import('koffi').catch((cause: unknown) => {
    const advice = 'install Chronik without --omit=optional'
    throw new Error(`the package koffi can not be loaded; ${advice} (${messageOfError(cause)})`, { cause })
  })
  // With deep binding, the library would pass the memory of a preloaded allocator to the C library's `free`.
  const deep = !hasPreloadedAllocator(koffi)
  let library: Library
  try {
    library = koffi.load(LIBRARY, { deep })
  } catch (cause) {
    const advice = 'it needs Linux with the package libgssapi-krb5-2 or krb5-libs'
    throw new Error(`${LIBRARY} of MIT Kerberos can not be loaded; ${advice} (${messageOfError(cause)})`, { cause })
  }
  const majors = [library, koffi.load(null)].map(opensslMajorOf)
  if (!deep && !majors.includes(undefined) && majors[0] !== majors[1]) {
    throw new Error(
      `${LIBRARY} uses OpenSSL ${majors[0]} and Node uses OpenSSL ${majors[1]}, which can not be kept apart while ` +
        'a memory allocator is preloaded; remove it from LD_PRELOAD',
    )
  }
  return { koffi, library }
}

function hasPreloadedAllocator(koffi: typeof Koffi): boolean {
  const ofProcess = koffi.load(null)
  if (addressOf(ofProcess, 'gnu_get_libc_version') === undefined) return false
  // Every allocator replaces this function. The address of `malloc` tells nothing, because it is a stub in Node itself.
  return addressOf(ofProcess, 'memalign') !== addressOf(koffi.load('libc.so.6'), 'memalign')
}

/** Undefined if neither the library nor a dependency is OpenSSL. */
function opensslMajorOf(library: Library): number | undefined {
  if (addressOf(library, 'OpenSSL_version_num') === undefined) return undefined
  return Number(library.func('unsigned long OpenSSL_version_num()')()) >>> 28
}

function addressOf(library: Library, symbol: string): unknown {
  try {
    return library.symbol(symbol)
  } catch {
    // koffi has no other way to tell that a symbol is missing.
    return undefined
  }
}
