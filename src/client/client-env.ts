// What the client needs of the world. It runs over the ports alone, so it works in the simulator.

import type { Env } from '../env/env.ts'

export type ClientEnv = Pick<Env, 'network' | 'timers' | 'clock' | 'random'>
