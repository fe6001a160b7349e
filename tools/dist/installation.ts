// Assembles the folder that an archive or a Debian package installs: the npm package, its dependencies, and Node.

import { cpSync, globSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { ROOT } from '../../harness/paths.ts'
import type { Component } from './components.ts'
import type { Downloads } from './downloads.ts'
import type { ShippedLibatomic } from './libatomic.ts'
import { LICENCES_FILE, type LicensedComponent, licencesText, withLicence } from './licences.ts'
import type { Platform } from './platforms.ts'
import { sbomText } from './sbom.ts'
import { type ShippedNode, unpackNode } from './shipped-node.ts'
import { unpackPackage } from './tarballs.ts'

/** The manual links to these, but the npm package leaves them out to stay small. */
const REST_OF_MANUAL = ['docs/decisions/*.md', 'docs/**/*.{png,svg}', 'bench/results/*.svg']

export interface InstallationPlan {
  readonly folder: string
  readonly platform: Platform
  readonly npmTarball: string
  readonly node: ShippedNode
  readonly libatomic: ShippedLibatomic | undefined
  readonly installed: readonly Component[]
  readonly bundled: readonly LicensedComponent[]
  /** They have fetched `installed`. */
  readonly downloads: Downloads
  readonly epochSeconds: number
}

/** Fills `folder`, and returns the third-party packages in it. */
export async function assembleInstallation(plan: InstallationPlan): Promise<LicensedComponent[]> {
  const { folder, platform, npmTarball, node, libatomic, installed, bundled, downloads, epochSeconds } = plan
  await unpackPackage(npmTarball, folder)
  for (const file of globSync(REST_OF_MANUAL, { cwd: ROOT })) cpSync(path.join(ROOT, file), path.join(folder, file))
  await unpackNode(node, folder)
  if (libatomic !== undefined) cpSync(libatomic.files, path.join(folder, libatomic.folder), { recursive: true })
  for (const component of installed) {
    await unpackPackage(downloads.tarballOf(component), path.join(folder, component.folder))
  }
  // Types and source maps are two thirds of the dependencies' files.
  for (const file of globSync('node_modules/**/*.{map,ts,cts,mts}', { cwd: folder })) rmSync(path.join(folder, file))
  // The shipped Node needs glibc.
  for (const build of globSync('node_modules/@koromix/*/musl_*', { cwd: folder })) {
    rmSync(path.join(folder, build), { recursive: true })
  }
  const unpacked = [node, ...(libatomic === undefined ? [] : [libatomic]), ...installed]
  const components = [...unpacked.map((component) => withLicence(component, folder)), ...bundled]
  writeFileSync(path.join(folder, LICENCES_FILE), licencesText(components))
  writeFileSync(path.join(folder, 'sbom.cdx.json'), sbomText(new Map([[platform.name, components]]), epochSeconds))
  return components
}

/** Where an installation lies on the user's machine. */
export interface Location {
  readonly home: string
  readonly command: string
}

/** Returns the systemd units of `root` by name, changed from npm's installation in /opt/chronik to another location. */
export function unitsFor(root: string, { home, command }: Location): Map<string, string> {
  const folder = path.join(root, 'ops/systemd')
  const relocated = (name: string): string =>
    readFileSync(path.join(folder, name), 'utf8')
      .replaceAll('/opt/chronik/node_modules/.bin/chronik', command)
      .replaceAll('/opt/chronik/node_modules/.bin:', '')
      .replaceAll('/opt/chronik/node_modules/chronik', home)
  return new Map(globSync('*.service', { cwd: folder }).map((name) => [name, relocated(name)]))
}

export function writeUnits(folder: string, units: ReadonlyMap<string, string>): void {
  for (const [name, text] of units) writeFileSync(path.join(folder, name), text)
}
