// A size-limited log file. When full, the file is renamed to `<path>.1`, replacing the previous one, and a new file is
// started.

import { closeSync, fstatSync, openSync, renameSync, writeSync } from 'node:fs'
import { toDiskError } from '../disk/disk-error.ts'

/** Not for other users, because a log names users, topics and groups. */
const FILE_MODE = 0o640

export class RotatingFile {
  readonly path: string
  readonly #bytesMax: number
  #descriptor: number
  #bytes: number

  /** Starts a new file. `bytesMax` applies to each of the two files. Fails with `DiskError`. */
  constructor(path: string, bytesMax: number) {
    this.path = path
    this.#bytesMax = bytesMax
    this.#bytes = 0
    try {
      this.#descriptor = openSync(path, 'a', FILE_MODE)
      if (fstatSync(this.#descriptor).size > 0) this.#rotate()
    } catch (error) {
      throw toDiskError(error, 'open', path)
    }
  }

  /**
   * Writes synchronously, so that a process's last output is in the file when its exit is reported. Fails with
   * `DiskError`.
   */
  write(text: string): void {
    try {
      if (this.#bytes >= this.#bytesMax) this.#rotate()
      this.#bytes += writeSync(this.#descriptor, text)
    } catch (error) {
      throw toDiskError(error, 'write', this.path)
    }
  }

  close(): void {
    closeSync(this.#descriptor)
  }

  #rotate(): void {
    closeSync(this.#descriptor)
    renameSync(this.path, `${this.path}.1`)
    this.#descriptor = openSync(this.path, 'a', FILE_MODE)
    this.#bytes = 0
  }
}
