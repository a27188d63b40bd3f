// The fields of a list of lines, whose lines may come in several formats.

import { textFields } from '../../api/lineFields'
import type { Line } from '../../api/loki'
import type { FieldName } from '../../language/logql'

/** Lines that are asked for their fields. */
const SAMPLE_MAX = 1000

/** `field` with a parser if some lines have it in their text instead of their metadata, so that an edit of the query reaches them. */
export function fieldOfLines(field: FieldName, lines: Line[]): FieldName {
  if (field.origin === 'label' || field.parser) return field
  const { name } = field
  const inText = lines
    .slice(0, SAMPLE_MAX)
    .filter((line) => (line.labels[name] ?? line.metadata[name]) === undefined)
    .flatMap((line) => textFields(line))
    .find((one) => one.name === name)
  return inText ? { name, origin: 'line', parser: inText.parser } : field
}

/** The field that a column shows. */
export const columnField = (name: string, lines: Line[]): FieldName => fieldOfLines({ name, origin: 'metadata' }, lines)
