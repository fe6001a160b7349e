// The two compose files that users get: the cluster in ops/image, and the manual's example for the development image.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { ROOT } from '../../harness/paths.ts'
import { IMAGES } from './artifacts.ts'
import { Records } from './records.ts'
import { CLUSTER_BOOTSTRAP, composeOfCluster, type Scenario } from './scenario.ts'

export const cluster: Scenario = {
  name: 'compose',
  about: 'ops/image/compose.yaml starts three nodes, which serve without one, and keep their records when recreated',
  needs: ['production.tar'],
  async play(guest, say) {
    const compose = composeOfCluster(guest)
    await guest.run(`${compose} up -d --wait`)
    const records = new Records(guest, CLUSTER_BOOTSTRAP)
    await records.write()
    await guest.run(`${compose} exec node-1 chronik cluster status`)
    assert.match(await guest.run('curl --silent --show-error --fail --location http://localhost:6092'), /<html/)
    say('the cluster and its console serve')

    await guest.run(`${compose} stop node-1`)
    await records.write()
    await guest.run(`${compose} stop`)
    const codes = await guest.run(`${compose} ps --all --format '{{.ExitCode}}'`)
    assert.deepEqual(codes.split('\n'), ['0', '0', '0', '0'])
    say('two nodes accept writes, and all stop with exit code 0')

    await guest.run(`${compose} down; ${compose} up -d --wait`)
    await records.write()
    await records.check()
    say(`new containers have all ${records.acknowledged.length} records`)
  },
}

/** What a user's own file adds to the example: the volume of Confluent's image, and a service that runs a tool. */
const ADDITIONS = `
services:
  kafka:
    volumes: [data:/var/lib/kafka/data]
  init:
    image: ${IMAGES['development.tar']}
    profiles: [init]
    command: kafka-topics --bootstrap-server kafka:29092 --create --topic orders
volumes:
  data:
`

export const development: Scenario = {
  name: 'development',
  about: "the manual's compose file runs the development image, for clients on the host and in another container",
  needs: ['development.tar'],
  async play(guest, say) {
    const page = readFileSync(path.join(ROOT, 'docs/getting-started/compose.md'), 'utf8')
    const example = /```yaml\n(.*?)```/s.exec(page)![1]!.replace(/chronik-dev:\S+/, IMAGES['development.tar'])
    await guest.run(`mkdir -p /srv/project; cd /srv/project
cat >compose.yaml <<'END'\n${example}\nEND
cat >compose.override.yaml <<'END'\n${ADDITIONS}\nEND`)
    const compose = 'docker compose --project-directory /srv/project'
    await guest.run(`${compose} up -d --wait; ${compose} run --rm init`)
    const records = new Records(guest, 'localhost:9092')
    await records.write()
    for (const host of ['127.0.0.1', '[::1]']) await records.check(`${host}:9092`)
    say('the health check passes, and both clients connect')

    await guest.run(`${compose} stop`)
    assert.equal(await guest.run(`${compose} ps --all --format '{{.ExitCode}}'`), '0')
    await guest.run(`${compose} down; ${compose} up -d --wait`)
    await records.check()
    assert.match(await guest.run('kcat -b localhost:9092 -m 60 -L'), /topic "orders"/)
    say('a new container has the topics and records')
  },
}
