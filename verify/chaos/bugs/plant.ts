// Preloaded into a node's process (`node --import plant.ts?NAME`) to plant the bug of that name.

import { plantedBugs } from './planted.ts'

const name = new URL(import.meta.url).search.slice(1)
const bug = plantedBugs.find((known) => known.name === name)
if (bug?.plant === undefined) throw new Error(`there is no error ${name} to plant`)
await bug.plant(process.argv[process.argv.indexOf('--data-dir') + 1] ?? '')
