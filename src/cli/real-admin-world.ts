// The real I/O dependencies of the commands that use the HTTP API.

import { callHttp } from '../env/node/http-client.ts'
import { readSecretFile } from '../env/node/secret-file.ts'
import type { AdminWorld } from './connect/admin-client.ts'
import type { DataWorld } from './data-world.ts'
import { realDataWorld } from './real-data-world.ts'

export function realAdminWorld(): AdminWorld & DataWorld {
  return { ...realDataWorld(), workingDirectory: process.cwd(), readSecret: readSecretFile, callHttp }
}
