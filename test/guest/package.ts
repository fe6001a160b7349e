// The Debian package under systemd, used as docs/getting-started/install.md and docs/operations/upgrade.md describe.

import assert from 'node:assert/strict'
import type { Guest } from './guest.ts'
import { Records } from './records.ts'
import { CONFIG, installPackage, type Scenario } from './scenario.ts'

const propertyOf = (guest: Guest, name: string): Promise<string> =>
  guest.run(`systemctl show --property ${name} --value chronik`)

/** Starts a node that must fail for good, and returns its log. */
async function failedStart(guest: Guest): Promise<string> {
  const since = await guest.run('journalctl --sync; journalctl --lines 0 --show-cursor --quiet | cut -d" " -f3')
  assert.notEqual((await guest.attempt('systemctl start chronik')).code, 0)
  // A unit that systemd is going to restart is in the state `auto-restart`.
  assert.equal(await propertyOf(guest, 'SubState'), 'failed')
  return guest.run(`journalctl --sync; journalctl --unit chronik --output cat --after-cursor '${since}'`)
}

export const install: Scenario = {
  name: 'install',
  about: 'the package serves on both loopback addresses, and explains a data directory that it may not write',
  needs: ['current.deb'],
  async play(guest, say) {
    await installPackage(guest, 'current.deb')
    assert.equal(await propertyOf(guest, 'ActiveState'), 'inactive')
    await guest.run('systemctl enable --now chronik')
    const records = new Records(guest, 'localhost:9092')
    await records.write()
    for (const host of ['127.0.0.1', '[::1]']) {
      await records.check(`${host}:9092`)
      await guest.run(`curl --silent --show-error --fail 'http://${host}:6092/readyz'`)
    }
    say('the node serves on 127.0.0.1 and ::1')

    await guest.run('systemctl stop chronik')
    assert.equal(await propertyOf(guest, 'Result'), 'success')
    await guest.run(`cp -r /var/lib/chronik /srv/chronik; sed -i 's|"/var/lib/chronik"|"/srv/chronik"|' ${CONFIG}`)
    assert.match(await failedStart(guest), /chown/)
    await guest.run('chown -R chronik: /srv/chronik')
    assert.match(await failedStart(guest), /read-only.*ReadWritePaths=\/srv\/chronik\b/)
    say("a directory of root's, and one outside the sandbox, each end the unit with the remedy")

    await guest.run(`printf '[Service]\\nReadWritePaths=/srv/chronik\\n' | systemctl edit --stdin chronik
      systemctl start chronik`)
    await records.check()
    say('the remedies work')

    await guest.run(`dpkg --purge chronik; test ! -e ${CONFIG}; test -s /var/lib/chronik/chronik.json`)
    assert.equal(await propertyOf(guest, 'ActiveState'), 'inactive')
  },
}

export const upgrade: Scenario = {
  name: 'upgrade',
  about: "the last release's package, with an edited config, is upgraded under a running node",
  needs: ['released.deb', 'current.deb'],
  async play(guest, say) {
    const programOfNode = async () => guest.run(`readlink /proc/${await propertyOf(guest, 'MainPID')}/exe`)
    await installPackage(guest, 'released.deb')
    const config = await guest.run(`echo 'num.partitions = 2' >>${CONFIG}; cat ${CONFIG}`)
    await guest.run('systemctl enable --now chronik')
    const records = new Records(guest, '127.0.0.1:9092')
    await records.write()
    const [pid, program] = [await propertyOf(guest, 'MainPID'), await programOfNode()]
    say(`the last release runs ${program}`)

    assert.match(await installPackage(guest, 'current.deb'), /systemctl restart chronik\.service/)
    assert.equal(await guest.run(`cat ${CONFIG}`), config)
    await records.write()
    assert.deepEqual([await propertyOf(guest, 'MainPID'), await programOfNode()], [pid, program])
    say('the upgrade has asked nothing, kept the config, and left the node running')

    await guest.run('systemctl restart chronik')
    assert.notEqual(await programOfNode(), program)
    await records.write()
    await records.check()
    say(`${await programOfNode()} has all ${records.acknowledged.length} records`)
  },
}
