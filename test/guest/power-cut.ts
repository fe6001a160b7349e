// A power cut of a real kernel and file system, during writes to the package's node and to all three nodes of the compose file.

import assert from 'node:assert/strict'
import { Records } from './records.ts'
import { CLUSTER_BOOTSTRAP, composeOfCluster, CONFIG, installPackage, type Scenario } from './scenario.ts'

/** Of each topic. */
const RECORDS_BEFORE_CUT = 500
const UNFLUSHED = '/srv/unflushed'

export const powerCut: Scenario = {
  name: 'power-cut',
  about: 'the package and the compose cluster lose power during writes, return by themselves, and have every record',
  needs: ['current.deb', 'production.tar'],
  async play(guest, say) {
    const compose = composeOfCluster(guest)
    await installPackage(guest, 'current.deb')
    // The compose file publishes the default HTTP port.
    await guest.run(`sed -i '/^http /d' ${CONFIG}; echo 'http = "127.0.0.1:6093"' >>${CONFIG}`)
    // From here on the kernel writes only what a program flushes, so the first start's files are at risk too.
    await guest.run(`systemctl enable chronik; ${compose} create; touch ${UNFLUSHED}; sync
      sysctl vm.dirty_writeback_centisecs=0`)
    await guest.run(`systemctl start chronik; ${compose} up -d --wait`)
    const topics = [new Records(guest, '127.0.0.1:9092'), new Records(guest, CLUSTER_BOOTSTRAP)]
    const counts = (): number[] => topics.map(({ acknowledged }) => acknowledged.length)
    for (const records of topics) await records.keepWriting(UNFLUSHED)
    await guest.until('enough acknowledgements', () => counts().every((count) => count >= RECORDS_BEFORE_CUT))
    await guest.run(topics.map(({ topic }) => `systemctl is-active ${topic}`).join('\n'))

    await guest.cutPower()
    const [single = 0, replicated = 0] = counts()
    const kept = Number(await guest.run(`wc -l <${UNFLUSHED}`))
    assert.ok(kept < (single + replicated) / 2, `the cut is too gentle: a file that nobody flushed has ${kept} lines`)
    say(`the power was cut after ${single} and ${replicated} acknowledgements; a file without fsync has kept ${kept}`)

    await guest.run('until curl --silent --fail http://127.0.0.1:6093/readyz; do sleep 1; done')
    await guest.run(`until [ "$(docker ps --quiet --filter health=healthy | wc -l)" = 3 ]; do
        [ -z "$(docker ps --quiet --filter status=restarting)" ]
        sleep 1
      done`)
    for (const records of topics) {
      await records.write()
      await records.check()
    }
    say('kcat has read each of them at its offset, and the nodes accept writes')
  },
}
