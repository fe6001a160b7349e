// Checks the modes of the files with keys and credentials that a node's configs name.

import { DiskError } from '#foundation/env/disk.ts'
import { reportWorldReadable, type SecretFileContext } from '#commands/cli-common/secret.ts'

const ANY_CONTENT = /^/
/** A keystore may instead hold only certificates, or a key that a password protects. */
const UNENCRYPTED_KEY = /-----BEGIN (?:RSA |EC )?PRIVATE KEY-----(?!\s*Proc-Type)/

const KEY_FILES = [
  { config: /(?:^|\.)ssl\.(?:keystore|key)\.location$/, name: 'private key', secret: UNENCRYPTED_KEY },
  { config: /\.kerberos\.keytab$/, name: 'keytab', secret: ANY_CONTENT },
  { config: /^http\.oidc\.client\.secret\.file$/, name: "console's client secret", secret: ANY_CONTENT },
  { config: /\.credentials\.file$/, name: "object store's credentials", secret: ANY_CONTENT },
]

/** Throws like `reportWorldReadable`. */
export async function checkKeyFiles(
  config: Readonly<Record<string, string | undefined>>,
  context: SecretFileContext,
): Promise<void> {
  for (const kind of KEY_FILES) {
    const files = Object.entries(config).flatMap(([name, file]) => (file && kind.config.test(name) ? [file] : []))
    for (const path of new Set(files.map(context.absolute))) {
      const file = await context.readSecret(path).catch((error: unknown) => {
        // The node reports an unreadable file when it starts, with the name of the listener or setting.
        if (error instanceof DiskError) return undefined
        throw error
      })
      if (file?.worldReadable === true && kind.secret.test(file.text)) reportWorldReadable(path, kind.name, context)
    }
  }
}
