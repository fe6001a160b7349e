// Checks the CPU before a native module is loaded. An unsupported instruction ends the process with SIGILL, which
// cannot be caught.

/* oxlint-disable no-restricted-imports, no-restricted-globals -- the CPU decides only how fast the same result is computed */
import { closeSync, openSync, readSync } from 'node:fs'

/** Enough for the first CPU's entry. Reading all entries is slow on a large machine. */
const CPU_INFO_BYTES = 8192

/**
 * False on an x64 CPU that is known to lack SSE4.2, such as QEMU's `qemu64` and `kvm64` models. Only Linux is checked,
 * because every Mac that runs Node 26 has SSE4.2.
 */
export function mayLoadSse42Code(): boolean {
  return process.arch !== 'x64' || !lacksCpuFlag(readCpuInfo(), 'sse4_2')
}

/** True if the text of /proc/cpuinfo lists the CPU's flags, and `flag` is not among them. */
export function lacksCpuFlag(cpuInfo: string, flag: string): boolean {
  const flags = /^flags\s*:(.*)\n/m.exec(cpuInfo)?.[1]
  return flags !== undefined && !flags.split(' ').includes(flag)
}

function readCpuInfo(): string {
  let fd: number | undefined
  try {
    fd = openSync('/proc/cpuinfo', 'r')
    const bytes = Buffer.alloc(CPU_INFO_BYTES)
    return bytes.toString('latin1', 0, readSync(fd, bytes))
  } catch {
    // The system is not Linux, or a sandbox hides the file.
    return ''
  } finally {
    if (fd !== undefined) closeSync(fd)
  }
}
