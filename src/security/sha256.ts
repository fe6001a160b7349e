// A digest that identifies content, for modules that may not import node:crypto.

import { hash } from 'node:crypto'

export const sha256Text = (content: Uint8Array | string): string => hash('sha256', content, 'base64url')
