// How rows and details show a line.

import { indentedJson, isJson } from '../../api/jsonText'
import type { Line } from '../../api/loki'
import { SEARCH_STAGES, stageName, stagesOf } from '../../language/logql'
import { findAll, type Syntax } from '../../language/syntax'

/** The words and phrases of a search that have no `-` before them. Of a pair, the value is marked, which every format has. */
const wantedTerms = (text: string) =>
  (text.match(/-\([^)]*\)|-?\(?(?:[\w.-]+[=:])?"[^"]*"|\S+/g) ?? [])
    .filter((term) => !term.startsWith('-') && term !== 'OR' && term !== 'AND')
    .map((term) => term.replace(/^[(*]+|[)*.,;]+$/g, '').replace(/^[a-z][\w.-]*[=:](?=[\w"])/i, ''))
    .map((term) => term.replace(/^"(.*)"$/, '$1'))
    .filter((term) => term.length > 1)

/** Texts for which a query filters, to mark them in the lines. */
export function searchedTexts(syntax: Syntax): string[] {
  return stagesOf(syntax).flatMap((stage) => {
    const [operator, strings] = [stage.children[0]?.text, findAll(stage, 'string')]
    const name = stageName(stage)
    if (name === 'search') return wantedTerms(strings[0]?.value ?? '')
    if (SEARCH_STAGES.includes(name)) return strings.map(({ value }) => value)
    if (operator !== '|=' && operator !== '|~') return []
    return strings
      .map(({ value }) => value.replace(/^\(\?i\)/, ''))
      .map((value) => (operator === '|~' ? value.replace(/\\(.)/g, '$1') : value))
      .filter((value) => value.length > 1 && !(operator === '|~' && /[|*+?[\]]/.test(value)))
  })
}

/** The next line that contains `text`, in steps of `distance` from the position `from`, and around the ends of the list. */
export function nextMatch(lines: Line[], text: string, from: number, distance: number): Line | undefined {
  const wanted = text.toLowerCase()
  for (let tried = 1; wanted && tried <= lines.length; tried += 1) {
    const line = lines[(from + tried * distance + lines.length * 2) % lines.length]
    if (line?.text.toLowerCase().includes(wanted)) return line
  }
  return undefined
}

export interface Segment {
  text: string
  marked: boolean
}

/** Splits a text where one of `searched` occurs, in any case of letters. */
export function segments(text: string, searched: string[]): Segment[] {
  if (searched.length === 0) return [{ text, marked: false }]
  const lower = text.toLowerCase()
  const found: Segment[] = []
  let at = 0
  while (at < text.length && found.length < 100) {
    let next = text.length
    let length = 0
    for (const one of searched) {
      const position = lower.indexOf(one, at)
      if (position >= 0 && position < next) [next, length] = [position, one.length]
    }
    if (next > at) found.push({ text: text.slice(at, next), marked: false })
    if (length > 0) found.push({ text: text.slice(next, next + length), marked: true })
    at = next + Math.max(length, 1)
    if (length === 0) break
  }
  if (at < text.length) found.push({ text: text.slice(at), marked: false })
  return found
}

/** JSON laid out over several lines; other texts as they are. */
export function prettyText(text: string): string {
  const trimmed = text.trim()
  return /^[{[]/.test(trimmed) && trimmed.length <= 200_000 && isJson(trimmed) ? indentedJson(trimmed) : text
}

/** Each token of a longer text would cost an element. */
const COLOURED_CHARS_MAX = 20_000

/** Splits indented JSON for colouring. The parts at odd positions are strings, numbers and constants that are values. */
export function jsonValues(text: string): string[] {
  if (text.length > COLOURED_CHARS_MAX || !/^[{[]\n/.test(text)) return [text]
  const parts: string[] = []
  let end = 0
  for (const { 0: token, index } of text.matchAll(/"(?:[^"\\]|\\.)*":?|[\w.+-]+/g)) {
    if (token.endsWith(':')) continue
    parts.push(text.slice(end, index), token)
    end = index + token.length
  }
  return [...parts, text.slice(end)]
}
