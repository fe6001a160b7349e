// Finds whether a person or a script has started this process at its terminal (decision 0191).

import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'

/**
 * - `own`: a person has typed the command, at a shell or after `kubectl exec -it`. Also if that is unknown.
 * - `shared`: a script or another program runs it.
 * - `background`: a script runs it, and reading the terminal would suspend it, as under `timeout` or after `&`.
 */
export type TerminalJob = 'own' | 'shared' | 'background'

export interface TerminalFacts {
  /** The command lines of the parent process and its ancestors, as far as they have a terminal. */
  readonly ancestors: readonly string[]
  readonly isBackground: boolean
  /** A terminal that a program has opened for a script usually has no window size. */
  readonly hasWindow: boolean
}

/** Programs that only run the command that they are given. */
const LAUNCHER = /^(?:\S*\/)?(?:sudo|doas|time|timeout|tini|docker-init|dumb-init|npm exec)(?: |$)/
/** A shell that has neither a script nor `-c`. */
const INTERACTIVE_SHELL =
  /^-?(?:\S*\/)?(?:(?:a|ba|c|da|fi|k|pw|tc|z)?sh|nu)(?: -[abd-z]+| --[a-z-]+)*(?: --(?:rcfile|init-\w+) .*)?$/
const ANCESTORS_MAX = 16

export function classifyTerminalJob(facts: TerminalFacts): TerminalJob {
  const { ancestors, isBackground, hasWindow } = facts
  const isShellOfNpx = (line: string, i: number): boolean =>
    /^\S*sh -c /.test(line) && ancestors[i + 1]?.startsWith('npm exec') === true
  const starter = ancestors.find((line, i) => !LAUNCHER.test(line) && !isShellOfNpx(line, i))
  if (starter === undefined ? hasWindow : INTERACTIVE_SHELL.test(starter)) return 'own'
  return isBackground ? 'background' : 'shared'
}

export function terminalJob(): TerminalJob {
  const describe = process.platform === 'linux' ? describeFromProc : describeWithPs
  const self = describe(process.pid)
  if (self === undefined) return 'own'
  const ancestors: string[] = []
  let ancestor = describe(self.parentId)
  while (ancestor !== undefined && ancestor.foregroundGroup > 0 && ancestors.length < ANCESTORS_MAX) {
    ancestors.push(ancestor.commandLine)
    ancestor = describe(ancestor.parentId)
  }
  return classifyTerminalJob({
    ancestors,
    isBackground: self.foregroundGroup > 0 && self.foregroundGroup !== self.group,
    hasWindow: process.stderr.columns > 0,
  })
}

interface ProcessFacts {
  readonly parentId: number
  readonly group: number
  /** The foreground process group of its terminal. Not positive if it has no terminal. */
  readonly foregroundGroup: number
  readonly commandLine: string
}

/** Returns undefined if the process has ended, or is hidden from this user. */
function describeFromProc(pid: number): ProcessFacts | undefined {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8')
    // The fields follow the program's name, which may contain spaces and parentheses (proc_pid_stat(5)).
    const [, parentId, group, , , foregroundGroup] = stat
      .slice(stat.lastIndexOf(')') + 2)
      .split(' ')
      .map(Number)
    const commandLine = readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ').trim()
    return { parentId: parentId!, group: group!, foregroundGroup: foregroundGroup!, commandLine }
  } catch (error) {
    if (['ENOENT', 'ESRCH', 'EACCES', 'EPERM'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined
    throw error
  }
}

function describeWithPs(pid: number): ProcessFacts | undefined {
  const columns = ['ppid=', 'pgid=', 'tpgid=', 'args='].flatMap((column) => ['-o', column])
  const { status, stdout } = spawnSync('ps', ['-ww', ...columns, '-p', `${pid}`], { encoding: 'utf8' })
  if (status !== 0) return undefined
  const words = stdout.trim().split(/\s+/)
  const [parentId, group, foregroundGroup] = words.map(Number)
  return {
    parentId: parentId!,
    group: group!,
    foregroundGroup: foregroundGroup!,
    commandLine: words.slice(3).join(' '),
  }
}
