// The fields and the trace of a single line, as the server has read them.

import { PARSE, type FieldName } from '../language/logql'
import { quoted } from '../language/tokens'
import { isJson, jsonMembers, jsonValue } from './jsonText'
import type { Line } from './loki'

export interface LineField extends FieldName {
  value: string
  /** Whether a row lists the field behind the message. */
  isListed?: boolean
}

const FIELDS_MAX = 200
const cache = new WeakMap<Line, LineField[]>()

/** Deepest level of objects that `| json` reads. */
const DEPTH_MAX = 128

/** The name that the parsers give a key below `prefix`. */
function labelName(prefix: string, key: string): string {
  const safe = key.trim().replace(/\W/gu, '_')
  return prefix ? `${prefix}_${safe}` : safe.replace(/^\d/, '_$&')
}

/** Adds the arrays of an object. Only `| json` with its path makes a label of an array. */
function addArrays(source: string, prefix: string, path: string[], fields: LineField[]): void {
  for (const [key, inner] of jsonMembers(source)) {
    if (fields.length >= FIELDS_MAX) return
    const name = labelName(prefix, key)
    if (inner.startsWith('{') && path.length < DEPTH_MAX) addArrays(inner, name, [...path, key], fields)
    else if (name && inner.startsWith('[')) {
      const parser = `json ${name}=${quoted(pathText([...path, key]))}`
      fields.push({ name, value: inner, origin: 'line', parser, isListed: true })
    }
  }
}

const pathText = (keys: string[]): string =>
  keys.every((key) => /^[a-z_]\w*$/i.test(key)) ? keys.join('.') : keys.map((key) => `["${key}"]`).join('')

/** The value with which a filter finds the field. The server resolves the escapes within an array, and blanks undecodable characters. */
export function filterValue({ parser }: FieldName, value: string): string {
  if (!parser) return value
  const resolved = parser === PARSE ? value : value.replace(/\\(u\w{4}|.)/g, (escape) => jsonValue(`"${escape}"`))
  return resolved.replaceAll('\ufffd', ' ')
}

/** Fields in the text of a line. Of equal names, a filter sees the first. */
export function textFields(line: Line): LineField[] {
  const known = cache.get(line)
  if (known) return known
  const all = (line.description?.fields ?? []).map((field): LineField => ({ ...field, origin: 'line', parser: PARSE }))
  const text = line.text.trim()
  if (text.startsWith('{') && text.includes('[') && isJson(text)) addArrays(text, '', [], all)
  const fields = all.filter(({ name }, at) => all.findIndex((field) => field.name === name) === at)
  cache.set(line, fields)
  return fields
}

/** Value of a field in a line, wherever it stands. */
export function fieldValue(line: Line, name: string): string {
  const known = line.labels[name] ?? line.metadata[name] ?? line.parsed[name]
  return known ?? textFields(line).find((field) => field.name === name)?.value ?? ''
}

/** Id of the span that a line belongs to; empty if it names none. */
export const spanOf = (line: Line): string => line.description?.spanId ?? ''

/** Trace and span that a line belongs to. */
export function traceOf(line: Line): { traceId: string; spanId: string } | undefined {
  const traceId = line.description?.traceId
  return traceId ? { traceId, spanId: spanOf(line) } : undefined
}
