// The production image under `docker run`, with named volumes and bind mounts.

import assert from 'node:assert/strict'
import { IMAGES } from './artifacts.ts'
import type { Guest } from './guest.ts'
import { Records } from './records.ts'
import type { Scenario } from './scenario.ts'

const IMAGE = IMAGES['production.tar']
const ADDRESS = '127.0.0.1:9092'
const RUN = `docker run --name node -p ${ADDRESS}:9092 -p 127.0.0.1:6092:6092 -e CHRONIK_ADVERTISED_KAFKA=${ADDRESS}`

/** Calls `use` while a new container serves, and then stops and removes it. `args` end with the image. */
async function withNode(guest: Guest, args: string, use: () => Promise<void>): Promise<void> {
  await guest.run(`${RUN} --detach ${args}
    until curl --silent --fail http://127.0.0.1:6092/readyz; do
      [ "$(docker inspect --format '{{.State.Running}}' node)" = true ]
      sleep 1
    done`)
  await use()
  assert.equal(await guest.run('docker stop node >/dev/null; docker wait node'), '0', 'the exit code after docker stop')
  await guest.run('docker rm node')
}

/** Returns the message of a container that must refuse to start. */
async function refusalOf(guest: Guest, args: string): Promise<string> {
  const { code, stderr } = await guest.attempt(`${RUN} --rm ${args}`)
  assert.equal(code, 1, stderr)
  return stderr
}

export const namedVolume: Scenario = {
  name: 'named-volume',
  about:
    "a volume that the last release's image wrote opens in this one, whatever its data directory or working directory",
  needs: ['released.tar', 'production.tar'],
  async play(guest, say) {
    const volume = '-v chronik:/var/lib/chronik'
    const records = new Records(guest, ADDRESS)
    await withNode(guest, `${volume} ${IMAGES['released.tar']}`, () => records.write())
    for (const change of ['', '-e CHRONIK_DATA_DIR=/var/lib/chronik', '--workdir /tmp']) {
      await withNode(guest, `${volume} ${change} ${IMAGE}`, async () => {
        await records.write()
        await records.check()
      })
      say(`all ${records.acknowledged.length} records are there with ${change || 'the same options'}`)
    }
    const identities = await guest.run(`cd "$(docker volume inspect --format '{{.Mountpoint}}' chronik)"
      find . -name chronik.json`)
    assert.equal(identities, './chronik-data/chronik.json')
  },
}

export const bindMount: Scenario = {
  name: 'bind-mount',
  about: "the image explains a host's directory that it can't write, and finds data in the package's layout",
  needs: ['production.tar'],
  async play(guest, say) {
    // Docker creates the missing directory, as root's.
    const mount = '-v /srv/chronik:/var/lib/chronik'
    assert.match(await refusalOf(guest, `${mount} ${IMAGE}`), /chown 65534.*--user/)
    await guest.run('chown 65534 /srv/chronik')
    assert.match(await refusalOf(guest, `${mount}:ro ${IMAGE}`), /read-only.*:ro/)
    say("a directory of root's, and a read-only mount, are each refused with the remedy")

    const records = new Records(guest, ADDRESS)
    await withNode(guest, `${mount} -e CHRONIK_DATA_DIR=/var/lib/chronik ${IMAGE}`, () => records.write())
    // As the package leaves its directory: it belongs to another user, and is private.
    await guest.run('chown -R 990:990 /srv/chronik; chmod 750 /srv/chronik')
    assert.match(await refusalOf(guest, `${mount} ${IMAGE}`), /chown 65534.*--user/)
    await withNode(guest, `${mount} --user 990:990 ${IMAGE}`, async () => {
      await records.write()
      await records.check()
    })
    assert.equal(await guest.run('find /srv/chronik -name chronik.json'), '/srv/chronik/chronik.json')
    say('data at the top of the mount opens without log.dirs')
  },
}
