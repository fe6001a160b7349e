// Redacts secrets from messages that quote user input.

export const REDACTED = '[hidden]'

/** Redacts URL credentials, PEM private keys and quoted JAAS passwords. */
export function withoutSecrets(text: string): string {
  return text
    .replaceAll(/-----BEGIN [A-Z ]*PRIVATE KEY-----[^]*?(?:-----END [A-Z ]*-----|$)/g, REDACTED)
    // Redact `user:password@` in URLs. A colon followed by digits and a slash or comma starts a port, not a password.
    .replaceAll(/(?<=:\/\/)(?:[^\s/:@[]*:(?!\d+[/,])\S*|[^\s/:@]+)@/g, `${REDACTED}@`)
    .replaceAll(/(?<=\b(?:password|secret|clientSecret)=)"(?:[^"\\]|\\.)*"/gi, REDACTED)
}

/** Redacts a config value for display, including a URL's query string, which may hold a token or a signature. */
export const redactedConfigValue = (text: string): string =>
  withoutSecrets(text).replace(/^(\s*\w+:\/\/[^?]*\?)[^]+/, `$1${REDACTED}`)

/** Whether text found in place of a config name is safe to quote. Other text may be part of a password or a key. */
export const looksLikeConfigName = (text: string): boolean =>
  /^[a-z][\w-]{0,63}(?:\.[\w-]{1,64})+$/i.test(text) || /^[a-z]{1,16}$/.test(text)
