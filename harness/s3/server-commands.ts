// How each S3 server of the tests is started: on loopback only, with fixed credentials, and without telemetry or update checks.

import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { goProgram } from '../install/compile.ts'
import { rclone, seaweedfs } from '../install/provide.ts'

export const s3Server = goProgram('s3-server', path.join(import.meta.dirname, 'versitygw'))

export const SERVER_KINDS = ['versitygw', 'SeaweedFS', 'rclone'] as const
export type ServerKind = (typeof SERVER_KINDS)[number]

/** The number of consecutive ports that SeaweedFS needs, starting at the S3 port. The other servers need one. */
export const S3_SERVER_PORT_COUNT = 8

export interface S3ServerConfig {
  /** Has the subdirectories `buckets` and `attributes`. */
  readonly directory: string
  readonly port: number
  /** The S3 credentials. versitygw takes them from environment variables instead of these fields. */
  readonly accessKey: string
  readonly secretKey: string
}

export const serverCommands: Readonly<
  Record<ServerKind, (place: S3ServerConfig) => readonly [program: string, ...args: string[]]>
> = {
  versitygw: ({ directory, port }) => [
    s3Server.path,
    '-address',
    `127.0.0.1:${port}`,
    '-buckets',
    path.join(directory, 'buckets'),
    '-attributes',
    path.join(directory, 'attributes'),
  ],

  // rclone needs no flag to disable update checks, because only its `selfupdate` command makes them.
  rclone: ({ directory, port, accessKey, secretKey }) => [
    rclone,
    'serve',
    's3',
    path.join(directory, 'buckets'),
    '--addr',
    `127.0.0.1:${port}`,
    '--auth-key',
    `${accessKey},${secretKey}`,
    '--config',
    path.join(directory, 'rclone.conf'),
    '--cache-dir',
    path.join(directory, 'cache'),
  ],

  SeaweedFS: ({ directory, port, accessKey, secretKey }) => {
    const identities = path.join(directory, 'identities.json')
    const credentials = [{ accessKey, secretKey }]
    const identity = { name: 'compat', credentials, actions: ['Admin', 'Read', 'Write', 'List'] }
    writeFileSync(identities, JSON.stringify({ identities: [identity] }))
    const ports = ['s3', 'master', 'volume', 'filer'].flatMap((part, i) => [
      `-${part}.port=${port + 2 * i}`,
      `-${part}.port.grpc=${port + 2 * i + 1}`,
    ])
    return [
      seaweedfs,
      'server',
      '-s3',
      `-s3.config=${identities}`,
      `-dir=${path.join(directory, 'buckets')}`,
      '-ip=127.0.0.1',
      '-ip.bind=127.0.0.1',
      '-s3.port.iceberg=0',
      ...ports,
      '-filer.localSocket=filer.sock',
      '-s3.localSocket=s3.sock',
      '-master.telemetry=false',
      '-master.electionTimeout=1s',
      '-master.volumeSizeLimitMB=128',
      '-volume.max=50',
    ]
  },
}
