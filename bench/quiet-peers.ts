// Measures the idle CPU time and the memory of a real shard in a cluster of 256 nodes over TLS, whose other machines are scripted.
//   node bench/quiet-peers.ts [--machines 16] [--shards 16] [--settle 40] [--seconds 30]
// Two shards are real: shard 0, which is the controller, and shard 1, to which the bars apply. Run `npm run build` first, because
// a node that runs from the sources needs more memory. Exits with 1 if a bar is missed.

import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { asNodeId } from '#foundation/base/brand.ts'
import { SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import type { Liveness } from '#log/peers/liveness/liveness.ts'
import { sendMemberRequest } from '#log/peers/membership/member-messages.ts'
import { dialMembershipConnection } from '#log/peers/transport/client-lane.ts'
import { transportEncryption } from '#log/peers/transport/encryption.ts'
import { NONCE_BYTES } from '#log/peers/transport/handshake-messages.ts'
import { parseProgramArguments } from '../harness/command-line.ts'
import { shardPids } from '../harness/machines.ts'
import { CHRONIK } from '../harness/paths.ts'
import { sampleProcess } from '../harness/process-sample.ts'
import { Program } from '../harness/program.ts'
import { waitFor } from '../harness/wait.ts'
import { formatMachineStatus } from './machine.ts'
import { startScriptedPeer } from './scripted-peer.ts'

const { values: options } = parseProgramArguments(import.meta.filename, {
  options: {
    machines: { type: 'string', default: '16' },
    shards: { type: 'string', default: '16' },
    settle: { type: 'string', default: '40' },
    seconds: { type: 'string', default: '30' },
  },
})

const CPU_PERCENT_MAX = 3
const MEGABYTES_MAX = 150
const HOST = '127.0.0.1'
const REAL = 2
const TIMEOUT_MS = 60_000

const shards = Number(options.shards)
const nodes = Number(options.machines) * shards
const firstPort = await freePorts(nodes + REAL)
const env = nodeEnv({ log: { level: 'error' } })
const secretText = randomBytes(32).toString('hex')
const secret = new TextEncoder().encode(secretText)
/** Node ids count from 1, machine by machine. */
const all = Array.from({ length: nodes }, (_, i) => ({
  nodeId: asNodeId(i + 1),
  host: HOST,
  port: firstPort + i,
  directoryId: randomBytes(16).toString('base64url'),
  machine: i % shards === 0 ? null : String(i + 1 - (i % shards)),
  cell: i % shards,
}))
const [real, scripted] = [all.slice(0, REAL), all.slice(REAL)]
const histories = scripted.map(({ nodeId, directoryId }) => ({
  node: nodeId,
  directory: directoryId,
  runs: [{ number: 1, id: 2 ** 31 + nodeId, recoveries: 0, lsn: 100_000 }],
}))

/** Returns the cluster's id. */
async function join({ nodeId, host, port, directoryId, machine }: (typeof all)[number]): Promise<string> {
  const context = {
    env,
    self: { nodeId: asNodeId(0), directoryId, bootId: 'joining' },
    secret,
    encryption: transportEncryption('required', secret),
    nonce: () => env.random.bytes(NONCE_BYTES),
    opened: () => {},
    gone: () => {},
  }
  const facts = { levels: SUPPORTED_FEATURE_LEVELS, listenerNames: ['PLAINTEXT'], lostDirectories: [], isEmpty: true }
  const request = { kind: 'join', list: null, nodeId, address: { host, port }, machine, ...facts } as const
  const connection = await dialMembershipConnection(context, real[0]!, TIMEOUT_MS)
  const response = await sendMemberRequest(connection, request, { timers: env.timers, timeoutMs: TIMEOUT_MS })
  assert.ok(response.kind === 'admitted', JSON.stringify(response))
  return response.list.clusterId
}

/** Prints the figures of both shards, and returns whether shard 1 meets the bars. */
async function measure(what: string, pids: readonly number[]): Promise<boolean> {
  const before = pids.map(sampleProcess)
  const fromMs = performance.now()
  await sleep(Number(options.seconds) * 1_000)
  const seconds = (performance.now() - fromMs) / 1_000
  const met = pids.map((pid, index) => {
    const { cpuSeconds, residentMegabytes } = sampleProcess(pid)
    const percent = (100 * (cpuSeconds - before[index]!.cpuSeconds)) / seconds
    console.log(
      `${what}, shard ${index}: ${percent.toFixed(2)}% of a core, ${residentMegabytes.toFixed(0)} MB, ` +
        `${readdirSync(`/proc/${pid}/fd`).length} descriptors; ${before[index]!.cpuSeconds.toFixed(1)} s of CPU until then`,
    )
    return percent < CPU_PERCENT_MAX && residentMegabytes < MEGABYTES_MAX
  })
  return met[1]!
}

const directory = mkdtempSync(`${tmpdir()}/chronik-quiet-peers-`)
writeFileSync(`${directory}/secret`, secretText, { mode: 0o600 })
const flags =
  `--shards ${REAL} --data-dir ${directory}/data --http off --kafka ${HOST}:${firstPort + nodes} --raft ${HOST}:${firstPort} ` +
  `--cluster-secret-file ${directory}/secret --set chronik.cluster.encryption=required`
const machine = new Program(CHRONIK, ['start', '--stop-with-stdin', ...flags.split(' ')])
let isMet = false
try {
  await machine.ready()
  const pids = shardPids(machine)
  const peers: Liveness[] = []
  for (const self of scripted) {
    const clusterId = await join(self)
    const partner = real[self.cell]?.nodeId
    peers.push(
      await startScriptedPeer({
        env,
        self,
        secret,
        clusterId,
        real,
        partner,
        metadataVoter: real[0]!.nodeId,
        histories,
      }),
    )
  }
  const isWhole = (): boolean => peers.every((peer) => real.every(({ nodeId }) => peer.isUp(nodeId)))
  await waitFor('all peers', 5 * TIMEOUT_MS, isWhole)
  await sleep(Number(options.settle) * 1_000)
  const losses = (): number => machine.output.match(/node is down/g)?.length ?? 0
  const lostBefore = losses()
  isMet = await measure(`${nodes - 1} peers`, pids)
  console.log(
    `${peers.filter((peer) => peer.isQuiet(real[1]!.nodeId)).length} peers are quiet; ${losses() - lostBefore} were lost meanwhile`,
  )
  assert.ok(isWhole(), 'the peers stay connected')
  console.log(
    `Under ${CPU_PERCENT_MAX}% and ${MEGABYTES_MAX} MB: ${isMet ? 'met' : 'MISSED'}\n${formatMachineStatus()}`,
  )
} finally {
  await machine.kill()
  rmSync(directory, { recursive: true })
}
// The scripted peers run until the process ends.
process.exit(isMet ? 0 : 1)
