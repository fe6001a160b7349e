// Builds the package's exports, each for `import` and for `require`. An export is one self-contained CommonJS file, which Jest loads on its
// defaults, and an ES module that re-exports it, so both forms share one instance. To add an export, give it a row here, entries in
// `exports` and `typesVersions` of package.json, and one in tsconfig.build.json. Plain JavaScript, like its caller tools/build/bundle.mjs.

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

/** `source` is bundled into `dist/lib/NAME.cjs`. It can't use top-level await. `types` replaces it as the source of the declarations. */
export const LIBRARIES = [
  { name: 'chronik', source: 'src/node/server/embedded/library.ts', types: 'src/node/server/chronik.ts' },
  { name: 'testing', source: 'src/commands/test-cluster/start-cluster.ts' },
  { name: 'queue', source: 'src/clients/queue/library.ts' },
  { name: 'bullmq', source: 'src/clients/bullmq/library.ts' },
  { name: 'keys', source: 'src/clients/keys/library.ts' },
]

/** The helper process of Kerberos logins. It is no export, but `chronik/queue` starts it. */
const KERBEROS_HELPER = { in: 'src/foundation/env/node/gssapi/client-program.ts', out: 'kerberos-helper' }

/** In a program's own ESM bundle, there is no `__filename`. */
const BANNER =
  '"use strict"; const moduleUrl = typeof __filename === "string" ? require("node:url").pathToFileURL(__filename).href : process.argv[1];'

/** An ESM bundle has no `require` either, so Node's modules come from `process`. */
function makeBundleable(file) {
  const code = readFileSync(file, 'utf8')
  writeFileSync(file, code.replaceAll(/\brequire\(("node:[\w/]+")\)/g, 'process.getBuiltinModule($1)'))
}

export async function bundleLibraries(build, outDir, external) {
  const options = {
    entryPoints: LIBRARIES.map(({ name, source }) => ({ in: source, out: name })),
    outdir: join(outDir, 'lib'),
    bundle: true,
    platform: 'node',
    target: 'node26',
    // An older Node must be able to parse the file, or it would report a syntax error instead of the version that it lacks.
    supported: { using: false },
    inject: ['src/foundation/env/node/host/refuse-older-node.ts'],
    external,
    logLevel: 'warning',
  }
  await build({
    ...options,
    entryPoints: [...options.entryPoints, KERBEROS_HELPER],
    format: 'cjs',
    outExtension: { '.js': '.cjs' },
    define: {
      'import.meta.dirname': '__dirname',
      'import.meta.filename': '__filename',
      'import.meta.url': 'moduleUrl',
    },
    banner: { js: BANNER },
  })
  for (const name of ['queue', 'bullmq', 'keys']) makeBundleable(join(outDir, 'lib', `${name}.cjs`))
  // esbuild lists the exports only of an ES module.
  const { metafile } = await build({ ...options, format: 'esm', write: false, metafile: true })
  for (const { name, source } of LIBRARIES) {
    const { exports } = Object.values(metafile.outputs).find(({ entryPoint }) => entryPoint === source)
    const code = `import library from './${name}.cjs'\nexport const { ${exports.join(', ')} } = library\n`
    writeFileSync(join(outDir, 'lib', `${name}.mjs`), code)
  }
}
