// Admits only connections that a process of this process's user has opened on this machine. Linux lists the owner of
// each TCP socket.

import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { type Connection, NetError } from '../../network.ts'

const SOCKET_TABLES = ['/proc/net/tcp', '/proc/net/tcp6']
const ESTABLISHED = '01'

/** Returns a listener's callback, which destroys any other connection. Throws NetError if the OS does not tell the owner. */
export function admittingOwnUser(
  onConnection: (connection: Connection) => void,
  onRefused: () => void,
): (connection: Connection) => void {
  const paths = SOCKET_TABLES.filter((path) => existsSync(path))
  if (paths.length === 0) {
    throw new NetError('ENOTSUP', "this system does not tell a connection's user, so the nodes need a cluster secret")
  }
  return (connection) => {
    const refuse = (): void => {
      connection.destroy()
      onRefused()
    }
    void Promise.all(paths.map((path) => readFile(path, 'latin1'))).then((tables) => {
      const ports = { from: connection.remote.port, to: connection.local.port }
      if (isOpenedBy(process.geteuid!(), ports, tables.join('\n'))) onConnection(connection)
      else refuse()
    }, refuse)
  }
}

/**
 * Whether the user owns every socket between these ports, on any address. They must be established, because a closed
 * socket is listed as root's.
 */
export function isOpenedBy(uid: number, ports: { readonly from: number; readonly to: number }, table: string): boolean {
  const portOf = (address = ''): number => parseInt(address.split(':')[1] ?? '', 16)
  const sockets = table
    .split('\n')
    .map((line) => line.trim().split(/\s+/))
    .filter(([, local, remote]) => portOf(local) === ports.from && portOf(remote) === ports.to)
  return sockets.length > 0 && sockets.every((row) => row[3] === ESTABLISHED && Number(row[7]) === uid)
}
