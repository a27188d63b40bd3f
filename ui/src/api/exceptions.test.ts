import { expect, test } from 'vitest'
import { exceptionOfSpan } from './exceptions'
import type { Line } from './loki'
import type { Labels } from './series'
import type { Span } from './tempo'

const failed = (...events: Labels[]) =>
  ({
    isError: true,
    statusMessage: 'failed',
    attributes: {},
    events: events.map((attributes) => ({ attributes })),
  }) as Span
const logged = (type: string, stack: string) =>
  ({ metadata: { exception_type: type, exception_stacktrace: stack } as Labels }) as Line

test('a span without an exception of its own has the last one of its log lines', () => {
  const lines = [logged('Timeout', 'at a'), logged('Refused', 'at b'), { metadata: {} } as Line]
  expect(exceptionOfSpan(failed(), lines)).toEqual({ type: 'Refused', message: 'failed', stackTrace: 'at b' })
  expect(exceptionOfSpan(failed(), [])).toEqual({ type: '', message: 'failed', stackTrace: '' })
})

test('a log line adds its stack trace only to the same exception', () => {
  const span = failed({ 'exception.type': 'Refused' })
  expect(exceptionOfSpan(span, [logged('Refused', 'at b')])?.stackTrace).toBe('at b')
  expect(exceptionOfSpan(span, [logged('Timeout', 'at a')])).toMatchObject({ type: 'Refused', stackTrace: '' })
})
