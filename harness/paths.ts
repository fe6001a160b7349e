// Paths in this checkout.

import path from 'node:path'

export const ROOT = path.resolve(import.meta.dirname, '..')
export const CHRONIK = path.join(ROOT, 'bin/chronik')

/** A place for what is downloaded or built once and kept between runs. */
export const cachePath = (name: string): string => path.join(ROOT, '.cache', name)
