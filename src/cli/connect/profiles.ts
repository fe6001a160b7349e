// Clusters by name: a file of the user's says where each of them is. A profile stands for the environment variables that the commands
// look at, so that all of them know it.

import type { Disk } from '../../env/disk.ts'
import { usage } from '../../base/failure.ts'
import { nearest } from '../../base/nearest.ts'
import {
  BOOTSTRAP_ENVIRONMENT,
  COMMAND_CONFIG_ENVIRONMENT,
  HTTP_ENVIRONMENT,
  TOKEN_ENVIRONMENT,
} from './access-variables.ts'
import { absolutePath } from '../paths.ts'
import { textOfFile } from '../text-encoding.ts'
import { readBytes, tomlIn } from '../options/toml-file.ts'

export const PROFILE_ENVIRONMENT = 'CHRONIK_PROFILE'
export const PROFILES_ENVIRONMENT = 'CHRONIK_PROFILES'

/** What a profile may hold, and the variable that it stands for. */
const VARIABLES: Readonly<Record<string, string>> = {
  bootstrap: BOOTSTRAP_ENVIRONMENT,
  http: HTTP_ENVIRONMENT,
  'token-file': TOKEN_ENVIRONMENT,
  'command-config': COMMAND_CONFIG_ENVIRONMENT,
}

export interface ProfileWorld {
  readonly environment: Readonly<Record<string, string | undefined>>
  readonly workingDirectory: string
  readonly disk: Disk
}

export type Profiles = ReadonlyMap<string, Readonly<Record<string, string>>>

export const EXAMPLE = `[production]
bootstrap = "10.0.0.1:9092,10.0.0.2:9092"
http = "10.0.0.1:6092,10.0.0.2:6092"    # for chronik cluster
token-file = "/etc/chronik/http-token"`

/** Undefined where there is no home for it. */
export function profilesPath({ environment, workingDirectory }: Omit<ProfileWorld, 'disk'>): string {
  const { HOME = '', XDG_CONFIG_HOME = '' } = environment
  const given = environment[PROFILES_ENVIRONMENT]
  const config = XDG_CONFIG_HOME === '' ? `${HOME}/.config` : XDG_CONFIG_HOME
  return absolutePath(given ?? `${config}/chronik/profiles.toml`, { workingDirectory })
}

/** Empty where there is no file. Fails with what is wrong in it. */
export async function readProfiles(world: ProfileWorld): Promise<Profiles> {
  const path = profilesPath(world)
  if ((await world.disk.stat(path)) === undefined) return new Map()
  const content = await tomlIn(path, textOfFile(await readBytes(path, world.disk), path))
  return new Map(
    Object.entries(content as Record<string, unknown>).map(([name, profile]) => [name, checked(path, name, profile)]),
  )
}

function checked(path: string, name: string, profile: unknown): Readonly<Record<string, string>> {
  if (typeof profile !== 'object' || profile === null) {
    throw usage(`${path}: ${name} is not a profile; a profile looks like this:\n${EXAMPLE}`)
  }
  return Object.fromEntries(
    Object.entries(profile).map(([key, value]: [string, unknown]) => {
      const known = Object.keys(VARIABLES)
      if (!known.includes(key)) {
        throw usage(`${path}: unknown key ${key} in profile ${name}; valid keys are ${known.join(', ')}`)
      }
      const text = Array.isArray(value) ? value.join(',') : value
      if (typeof text === 'string') return [key, text]
      throw usage(`${path}: ${key} in profile ${name} must be a quoted string`)
    }),
  )
}

/** The name that a command line, or else the environment, gives; undefined where neither does. */
export function profileNameOf(
  args: readonly string[],
  environment: ProfileWorld['environment'],
): { readonly name: string; readonly isFlag: boolean } | undefined {
  const end = args.indexOf('--')
  const own = end < 0 ? args : args.slice(0, end)
  const at = own.findLastIndex((arg) => arg === '--profile' || arg.startsWith('--profile='))
  const flag = own[at]?.startsWith('--profile=') === true ? own[at].slice(10) : own[at + 1]
  if (at >= 0 && flag !== undefined) return { name: flag, isFlag: true }
  const name = environment[PROFILE_ENVIRONMENT]
  return name === undefined || name === '' ? undefined : { name, isFlag: false }
}

/**
 * The variables that a profile stands for. A name on the command line says more than variables that are set, and these say more than
 * a name in a variable.
 */
export async function variablesOf(
  { name, isFlag }: { readonly name: string; readonly isFlag: boolean },
  world: ProfileWorld,
): Promise<Readonly<Record<string, string>>> {
  const profiles = await readProfiles(world)
  const profile = profiles.get(name)
  if (profile === undefined) {
    const near = nearest(name, [...profiles.keys()])
    const hint = near === undefined ? '"chronik profile" lists the profiles' : `did you mean ${near}?`
    throw usage(`${isFlag ? '--profile' : PROFILE_ENVIRONMENT}: there is no profile ${name}; ${hint}`)
  }
  return Object.fromEntries(
    Object.entries(profile)
      .map(([key, value]): [string, string] => [VARIABLES[key]!, value])
      .filter(([variable]) => isFlag || world.environment[variable] === undefined),
  )
}
