import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Simulation } from '../env/sim/simulation.ts'
import { DirectoryLister } from './directory-list.ts'

test('a large directory is read once for each listing, not for each page', async (t) => {
  const simulation = new Simulation(1)
  const { disk } = simulation.host('store').boot()
  const { mock } = t.mock.method(disk, 'list')
  const lister = new DirectoryLister(disk)
  const names = Array.from({ length: 30 }, (_, i) => `a/${100 + i}`)
  const page = (after = '') => lister.list({ root: '/store', prefix: 'a/', after, pageObjects: 2 })
  const run = async (): Promise<string[]> => {
    await disk.makeDirectory('/store/a')
    for (const name of names) {
      if (name === names.at(-1)) await page()
      await disk.open(`/store/${name}`, 'create')
    }
    for (const found: string[] = []; ;) {
      const { objects, more } = await page(found.at(-1))
      found.push(...objects.map(({ name }) => name))
      if (!more) return found
    }
  }
  assert.deepEqual(await simulation.settle(run(), { withinMs: 60_000 }), names)
  assert.equal(mock.calls.filter((call) => call.arguments[0] === '/store/a').length, 2)
})
