// Computes a SHA-256 digest in base64url, for modules that are not allowed to import node:crypto.

import { hash } from 'node:crypto'

export const sha256Base64Url = (content: Uint8Array | string): string => hash('sha256', content, 'base64url')
