// Builds the package's exports, each for `import` and for `require`. An export is one self-contained CommonJS file, which Jest loads on its
// defaults, and an ES module that re-exports it, so both forms share one instance. To add an export, give it a row here, entries in
// `exports` and `typesVersions` of package.json, and one in tsconfig.build.json. Plain JavaScript, like its caller tools/build/bundle.mjs.

import { readFileSync, writeFileSync } from 'node:fs'
import { join, posix } from 'node:path'

/**
 * `source` is bundled into `dist/lib/NAME.cjs`. It can't use top-level await. `types` replaces it as the source of the declarations.
 * With `within`, it is mostly another library's code, and goes into that one's file, as its property NAME.
 */
export const LIBRARIES = [
  { name: 'chronik', source: 'src/node/server/embedded/library.ts', types: 'src/node/server/chronik.ts' },
  { name: 'testing', source: 'src/commands/test-cluster/start-cluster.ts' },
  { name: 'queue', source: 'src/clients/queue/library.ts' },
  { name: 'bullmq', source: 'src/clients/bullmq/library.ts', within: 'queue' },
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

const withGuests = {
  name: 'libraries within others',
  setup(plugin) {
    for (const { name, source, within } of LIBRARIES.filter((library) => library.within)) {
      const host = LIBRARIES.find((library) => library.name === within).source
      plugin.onLoad({ filter: new RegExp(`${host.replaceAll('/', '.')}$`) }, ({ path }) => {
        const guest = JSON.stringify(posix.relative(posix.dirname(host), source))
        return { contents: `${readFileSync(path, 'utf8')}\nexport * as ${name} from ${guest}\n`, loader: 'ts' }
      })
    }
  },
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
    entryPoints: [
      ...LIBRARIES.filter(({ within }) => !within).map(({ name, source }) => ({ in: source, out: name })),
      KERBEROS_HELPER,
    ],
    plugins: [withGuests],
    format: 'cjs',
    outExtension: { '.js': '.cjs' },
    define: {
      'import.meta.dirname': '__dirname',
      'import.meta.filename': '__filename',
      'import.meta.url': 'moduleUrl',
    },
    banner: { js: BANNER },
  })
  for (const name of ['queue', 'keys']) makeBundleable(join(outDir, 'lib', `${name}.cjs`))
  // esbuild lists the exports only of an ES module.
  const { metafile } = await build({ ...options, format: 'esm', write: false, metafile: true })
  for (const { name, source, within } of LIBRARIES) {
    if (within)
      writeFileSync(join(outDir, 'lib', `${name}.cjs`), `module.exports = require('./${within}.cjs').${name}\n`)
    const { exports } = Object.values(metafile.outputs).find(({ entryPoint }) => entryPoint === source)
    const code = `import library from './${name}.cjs'\nexport const { ${exports.join(', ')} } = library\n`
    writeFileSync(join(outDir, 'lib', `${name}.mjs`), code)
  }
}
