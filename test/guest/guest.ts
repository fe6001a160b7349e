// An emulated machine without a network device, which takes its commands through a shared directory.
//
// Its clock counts instructions while its processor is busy, a nanosecond for each. So to systemd, Docker and the nodes it is the same
// slow machine however busy the host is, their own timeouts stay as shipped, and a deadline in its time measures work.

import { copyFileSync, existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { childProcessEnvironment, Program } from '../../harness/program.ts'

/** In the guest's time: how long a condition may take to hold. boot.sh ends a command sooner, with the exit code 124. */
const DEADLINE_SECONDS = 600
/** In the host's time: how long the guest's clock may stand still, which includes a boot. */
const STALL_MS_MAX = 900_000
const POLL_MS = 200

export interface Result {
  readonly code: number
  readonly stdout: string
  readonly stderr: string
}

export class Guest {
  readonly #emulator: Program
  /** The host's path of /share. What the guest writes there is outside its disk and its page cache. */
  readonly #share: string

  constructor(emulator: Program, share: string) {
    this.#emulator = emulator
    this.#share = share
  }

  /** Boots `system` with a fresh disk. `directory` gets the shared files and the console's output. */
  static boot(system: string, directory: string): Guest {
    const share = path.join(directory, 'share')
    mkdirSync(share, { recursive: true })
    copyFileSync(path.join(import.meta.dirname, 'boot.sh'), path.join(share, 'boot'))
    const args = [
      // Emulated vector instructions are slower than the code that they replace, and this processor has few.
      ['-machine', 'q35', '-accel', 'tcg', '-cpu', 'Westmere', '-smp', '1', '-m', '4G', '-icount', 'shift=0'],
      ['-nodefaults', '-no-user-config', '-display', 'none', '-nic', 'none', '-rtc', 'clock=vm'],
      ['-monitor', 'stdio', '-serial', `file:${directory}/console`],
      ['-kernel', `${system}/kernel`, '-initrd', `${system}/initrd`],
      // With fixed addresses, the emulator reuses more of the code that it has translated.
      ['-append', 'root=/dev/vda rw console=ttyS0 loglevel=3 mitigations=off norandmaps'],
      ['-drive', `file=${system}/disk,format=raw,if=virtio,snapshot=on`],
      ['-virtfs', `local,path=${share},mount_tag=share,security_model=mapped-xattr`],
    ].flat()
    const env = childProcessEnvironment({ TMPDIR: directory })
    return new Guest(new Program('qemu-system-x86_64', args, { env }), share)
  }

  /** Makes a file of the host readable as /share/NAME, and returns that path. */
  give(file: string, name = path.basename(file)): string {
    rmSync(this.#shared(name), { force: true })
    copyFileSync(file, this.#shared(name))
    return `/share/${name}`
  }

  /** The complete lines that the guest has written to /share/NAME. */
  linesOf(name: string): string[] {
    return existsSync(this.#shared(name)) ? readFileSync(this.#shared(name), 'utf8').split('\n').slice(0, -1) : []
  }

  /** Runs a bash script as root, up to its first failing command. */
  async attempt(script: string): Promise<Result> {
    rmSync(this.#shared('code'), { force: true })
    writeFileSync(this.#shared('command.new'), script)
    renameSync(this.#shared('command.new'), this.#shared('command'))
    await this.until(`the end of: ${script}`, () => this.linesOf('code').length > 0)
    const read = (name: string): string => readFileSync(this.#shared(name), 'utf8').trim()
    return { code: Number(read('code')), stdout: read('stdout'), stderr: read('stderr') }
  }

  /** Like `attempt`, but throws if the script fails, and returns its standard output. */
  async run(script: string): Promise<string> {
    const { code, stdout, stderr } = await this.attempt(script)
    if (code === 0) return stdout
    throw new Error(`${script}\nended with ${code}\n${`${stdout}\n${stderr}`.slice(-4000)}`)
  }

  /** Polls on the host until `holds`. Throws if the guest has used up its time, stands still, or has ended. */
  async until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
    const firstTick = this.#ticks()
    let progress = { tick: firstTick, atMs: Date.now() }
    while (!(await holds())) {
      const tick = this.#ticks()
      if (tick > progress.tick) progress = { tick, atMs: Date.now() }
      if (this.#emulator.hasEnded) throw this.#emulator.failure(`ended before ${what}`)
      if (tick - firstTick > DEADLINE_SECONDS) throw new Error(`the guest waited ${DEADLINE_SECONDS} s for ${what}`)
      if (Date.now() - progress.atMs > STALL_MS_MAX) throw new Error(`the guest's clock stopped before ${what}`)
      await sleep(POLL_MS)
    }
  }

  /**
   * Resets the machine, which then boots from its disk. Its memory is lost, and with it the page cache. The disk keeps every write
   * that it has received, as one with power loss protection does.
   */
  async cutPower(): Promise<void> {
    const bootId = 'cat /proc/sys/kernel/random/boot_id'
    const before = await this.run(bootId)
    this.#emulator.write('system_reset\n')
    const firstTick = this.#ticks()
    const uptimes = (): number[] =>
      this.linesOf('clock')
        .slice(firstTick - 1)
        .map(Number)
    await this.until('a new boot', () => uptimes().some((seconds, i, all) => i > 0 && seconds < all[i - 1]!))
    if ((await this.run(bootId)) === before) throw new Error('the guest was not reset')
  }

  async stop(): Promise<void> {
    await this.#emulator.kill()
  }

  /** The seconds of the guest's time in which it has taken commands, over all boots. */
  #ticks(): number {
    return this.linesOf('clock').length
  }

  #shared(name: string): string {
    return path.join(this.#share, name)
  }
}
