// Files that the package brings along to be served, read once and kept: they are few and small.

import { existsSync } from 'node:fs'
import { readdir, readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'

/** The files of one folder by name; empty where the folder is not there, as in a checkout that was never built. */
export async function packageFiles(folder: string): Promise<ReadonlyMap<string, Uint8Array>> {
  const directory = join(packageRoot(), folder)
  if (!existsSync(directory)) return new Map()
  const names = await readdir(directory)
  return new Map(await Promise.all(names.map(async (name) => [name, await readFile(join(directory, name))] as const)))
}

/** This file is deeper in the sources than in what is built of them; the manifest is at the root of both. */
export function packageRoot(): string {
  let directory = import.meta.dirname
  while (!existsSync(join(directory, 'package.json'))) directory = dirname(directory)
  return directory
}
