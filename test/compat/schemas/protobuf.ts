// Compares our descriptors with protoc's, for text that we parse and for text that we print.

import assert from 'node:assert/strict'
import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { createFileRegistry, fromBinary, toBinary, toJson } from '@bufbuild/protobuf'
import {
  type FileDescriptorProto,
  FieldDescriptorProto_Type,
  FileDescriptorProtoSchema,
  FileDescriptorSetSchema,
  MethodOptionsSchema,
} from '@bufbuild/protobuf/wkt'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { builtInProtoFile } from '#foundation/schemas/protobuf/built-ins.ts'
import { protoScopes } from '#foundation/schemas/protobuf/file.ts'
import { protobufFormat } from '#foundation/schemas/protobuf/format.ts'
import { SAMPLE_PROTOS } from '#foundation/schemas/testing/sample-protos.ts'
import { installPythonPackages } from '../../../harness/install/python.ts'

const PACKAGES = ['grpcio-tools==1.86.1', 'googleapis-common-protos==1.76.1']

/** Throws at the first difference, and otherwise returns a summary. */
export async function compareWithProtoc(directory: string): Promise<string> {
  const python = await installPythonPackages('protoc', PACKAGES)
  const packages = await sitePackagesOf(python)
  const texts = new Map(Object.entries(SAMPLE_PROTOS))
  for (const root of [packages, path.join(packages, 'grpc_tools/_proto')]) {
    for (const name of globSync('google/**/*.proto', { cwd: root })) {
      // Skip this file, because the package also contains it under another name.
      if (!name.endsWith('operations_proto.proto')) texts.set(name, readFileSync(path.join(root, name), 'utf8'))
    }
  }
  const references = [...texts].map(([name, text]) => ({ name, text }))
  const parse = (text: string) => protobufFormat.parse({ type: 'PROTOBUF', text, references }, {})
  const canonical = (text: string) => protobufFormat.canonical(parse(text))
  const compiled = await protoc(python, path.join(directory, 'original'), texts)
  const registry = createFileRegistry(compiled)
  const asJson = (file: FileDescriptorProto): unknown => toJson(FileDescriptorProtoSchema, file, { registry })
  const ours = (name: string, text: string): FileDescriptorProto => {
    const base64 = protobufFormat.render?.(parse(text), 'serialized', name) ?? ''
    return fromBinary(FileDescriptorProtoSchema, Buffer.from(base64, 'base64'))
  }
  const parsedAs = (name: string, text: string): FileDescriptorProto => ({
    ...ours(name, text),
    messageType: parse(text).file.proto.messageType,
  })
  const printed = new Map<string, string>()
  for (const theirs of compiled.file) {
    const { name } = theirs
    const text = texts.get(name) ?? ''
    // Remove the empty options message that protoc adds to a method with an empty body, before comparing.
    for (const method of theirs.service.flatMap((service) => service.method)) {
      if (method.options !== undefined && toBinary(MethodOptionsSchema, method.options).length === 0)
        delete method.options
    }
    assert.deepEqual(asJson(parsedAs(name, text)), asJson(theirs))
    const base64 = Buffer.from(toBinary(FileDescriptorProtoSchema, theirs)).toString('base64')
    printed.set(name, canonical(base64).text)
    assert.deepEqual(messageNames(ours(name, canonical(base64).text)), messageNames(theirs))
    const builtIn = builtInProtoFile(name)
    if (typeof builtIn === 'string') {
      const { messageType, enumType } = ours(name, builtIn)
      assert.deepEqual(asJson({ ...theirs, messageType, enumType }), asJson(theirs))
    }
  }
  // Compare normalized text after the round trip through protoc, because our printer reorders fields and imports.
  for (const again of (await protoc(python, path.join(directory, 'printed'), printed)).file) {
    const base64 = Buffer.from(toBinary(FileDescriptorProtoSchema, again)).toString('base64')
    assert.equal(canonical(base64).normalized, canonical(printed.get(again.name) ?? '').normalized)
  }
  return `protobuf: ${compiled.file.length} files, 0 differences`
}

/** Lists a file's message names. Trailing map entries and groups are left out, because their order changes when the file is printed. */
function messageNames(file: FileDescriptorProto): string[][] {
  return protoScopes(file)
    .map(({ name, message, messages, extensions }) => {
      const groups = [...(message?.field ?? []), ...extensions].filter(
        ({ type }) => type === FieldDescriptorProto_Type.GROUP,
      )
      const last = messages.findLastIndex(
        (one) => !one.options?.mapEntry && !groups.some(({ typeName }) => typeName === `${name}.${one.name}`),
      )
      return messages.slice(0, last + 1).map((one) => `${name}.${one.name}`)
    })
    .filter((names) => names.length > 0)
}

async function sitePackagesOf(python: string): Promise<string> {
  const { stdout } = await runOrThrow(python, ['-c', 'import sysconfig; print(sysconfig.get_path("purelib"))'])
  return stdout.toString().trim()
}

async function protoc(python: string, root: string, texts: ReadonlyMap<string, string>) {
  for (const [name, text] of texts) {
    mkdirSync(path.dirname(path.join(root, name)), { recursive: true })
    writeFileSync(path.join(root, name), text)
  }
  const output = path.join(root, 'descriptors')
  const flags = [`-I${root}`, '--retain_options', '--include_imports', `--descriptor_set_out=${output}`]
  await runOrThrow(python, ['-m', 'grpc_tools.protoc', ...flags, ...texts.keys()])
  return fromBinary(FileDescriptorSetSchema, readFileSync(output))
}
