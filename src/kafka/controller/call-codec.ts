// The versioned JSON encoding of commands that are forwarded to the active controller, and of their results. Commands
// are rare and small.

import { json } from '#foundation/protocol/json.ts'
import { type AccountStamp, accountStamp } from './command-caller.ts'
import { type CommandArgsOf, type CommandName, COMMANDS } from './command-table.ts'

export interface CommandCall {
  readonly name: CommandName
  readonly args: CommandArgsOf<CommandName>
  /** The caller's applied metadata offset when it authorized the command. A read barrier may omit it. */
  readonly authorizedAt?: number
  /** Null or absent for a node's own command. */
  readonly stamp?: AccountStamp | null
}

export interface CommandResponse {
  /** Not validated here, because only the caller knows which command the result belongs to. */
  readonly result: unknown
  /** The controller's applied metadata offset when it responded. The change is below this offset. */
  readonly offset: number
}

const VERSION = 1

export function encodeCommandCall({ name, args, authorizedAt, stamp }: CommandCall): Uint8Array {
  return encode({ version: VERSION, name, args, authorizedAt, stamp })
}

const isCommandName = (name: unknown): name is CommandName => typeof name === 'string' && Object.hasOwn(COMMANDS, name)

/** Throws unless the body is a known command with valid arguments. */
export function decodeCommandCall(body: Uint8Array): CommandCall {
  const { name, args, authorizedAt, stamp } = decode(body)
  if (!isCommandName(name)) throw new Error(`no command ${String(name)}`)
  return {
    name,
    args: json.check<CommandArgsOf<CommandName>>(COMMANDS[name].args, args, `${name} arguments`),
    ...(authorizedAt !== undefined && { authorizedAt: json.check(json.integer, authorizedAt, 'offset') }),
    ...(stamp !== undefined && { stamp: json.check(json.nullable(accountStamp), stamp, 'stamp') }),
  }
}

export function encodeCommandResponse({ result, offset }: CommandResponse): Uint8Array {
  return encode({ version: VERSION, result, offset })
}

export function decodeCommandResponse(body: Uint8Array): CommandResponse {
  const { result, offset } = decode(body)
  if (typeof offset !== 'number') throw new Error('the response of the controller has no offset')
  return { result, offset }
}

function encode(value: unknown): Uint8Array {
  const text = JSON.stringify(value, (_key, field: unknown) =>
    field instanceof Map ? { $map: [...(field as ReadonlyMap<unknown, unknown>)] } : field,
  )
  return new TextEncoder().encode(text)
}

function decode(body: Uint8Array): Record<string, unknown> {
  const text = new TextDecoder('utf-8', { fatal: true }).decode(body)
  const value: unknown = JSON.parse(text, (_key, field: unknown) =>
    isRecord(field) && Array.isArray(field['$map']) ? new Map(field['$map'] as [unknown, unknown][]) : field,
  )
  if (!isRecord(value)) throw new Error('the controller message is not a JSON object')
  if (value['version'] !== VERSION) {
    throw new Error(
      `a controller message has the unknown version ${String(value['version'])}: the nodes run different versions of Chronik`,
    )
  }
  return value
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null
}
