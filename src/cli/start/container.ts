// What a node tells people who start it with a container engine: they give settings and directories to that, not to the node.

import { hostPort } from '../../base/hosts.ts'

export interface Container {
  readonly userId: number
}

/** A node that is the first process was started by such an engine: elsewhere the system itself has that number. */
export function containerOf(processId: number, userId: number | undefined): Container | undefined {
  return processId === 1 && userId !== undefined ? { userId } : undefined
}

/** Where a listener takes every address of the container, none of which clients outside know. */
export function askForAddress({ name, port }: { name: string; port: number }): string {
  const prefix = name === 'PLAINTEXT' ? '' : `${name}://`
  const variable = `CHRONIK_ADVERTISED_KAFKA=${prefix}${hostPort({ host: 'localhost', port })}`
  return (
    `this node needs an advertised listener: add -e ${variable} for clients on this machine, ` +
    'or replace localhost with a host name or address that all clients can reach'
  )
}

export function explainVolume(path: string, { userId }: Container): string {
  return (
    `user ${userId} may not write to ${path}: give the volume to this user (chown ${userId} on the host; fsGroup in Kubernetes), ` +
    'or run the container as the owner of the volume (--user)'
  )
}
