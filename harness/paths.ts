// Paths in this checkout.

import path from 'node:path'

export const ROOT = path.resolve(import.meta.dirname, '..')
/** `ROOT`, for code that only runs the product from it. Such code does not depend on the other files (sources/dependencies.ts). */
export const THIS_BUILD = ROOT
export const CHRONIK = path.join(ROOT, 'bin/chronik')

/** Returns a path for downloads and build results that are kept between runs. */
export const cachePath = (name: string): string => path.join(ROOT, '.cache', name)
