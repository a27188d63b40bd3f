import { expect, test } from 'vitest'
import type { Line } from '../../api/loki'
import { rowText } from '../../components/logRow'
import { templateOf } from '../../language/template'
import { csvCell } from '../../state/files'
import { msOfNs } from '../../state/time'
import { fileOf } from './download'
import { jsonValues, prettyText, segments } from './line'

const line = (text: string, fields: Record<string, string> = {}): Line => ({
  id: '1',
  ns: '1000000',
  ms: 1,
  text,
  shown: text,
  level: 'info',
  labels: { app: 'a' },
  metadata: {},
  parsed: {},
  description: { fields: Object.entries(fields).map(([name, value]) => ({ name, value })) },
})

test('a row has the message, the listed fields, the arrays and the metadata of its line', () => {
  const fields = [
    { name: 'msg', value: 'paid' },
    { name: 'order', value: '7', isListed: true },
  ]
  const description = { message: 'paid', fields, unlistedMetadata: ['trace_id'] }
  const metadata = { detected_level: 'info', trace_id: 'a', zone: 'b' }
  const row = (text: string) => rowText({ ...line(text), metadata, description }, 'message', [])
  const text = '{"msg":"paid","order":7,"cart":{"items":[1,2]}}'
  expect(row(text)).toEqual({ message: 'paid', pairs: '  order=7 cart_items=[1,2] zone=b' })
  expect(row(text.slice(0, -3))).toEqual({ message: text.slice(0, -3), pairs: '  zone=b' })
})

test('searched texts are marked in any case', () => {
  expect(segments('a TIMEout b', ['time', 'b'])).toEqual([
    { text: 'a ', marked: false },
    { text: 'TIME', marked: true },
    { text: 'out ', marked: false },
    { text: 'b', marked: true },
  ])
})

test('the values of JSON are told from its keys', () => {
  const text = prettyText('{"a":"b\\":","c":[-1.5,true]}')
  expect(jsonValues(text).join('')).toBe(text)
  expect(jsonValues(text).filter((_, at) => at % 2 === 1)).toEqual(['"b\\":"', '-1.5', 'true'])
  expect(jsonValues('plain "text" 1')).toEqual(['plain "text" 1'])
})

test('templates, layout and files', () => {
  expect(templateOf('GET /items/42 took=1.5ms id=a1b2')).toBe('GET <_> took=<_> id=<_>')
  expect(prettyText('{"a":1}')).toBe('{\n  "a": 1\n}')
  expect(prettyText('{broken')).toBe('{broken')
  expect(['=1+1', 'a,"b"', '-1.5e-7', '-x'].map(csvCell)).toEqual(["'=1+1", '"a,""b"""', '-1.5e-7', "'-x"])
  expect(fileOf([line('x')], 'csv', [])).toBe('time,line,app\n1970-01-01T00:00:00.001Z,x,a\n')
})

test('fields do not replace the time and the text in a file', () => {
  const lines = [{ ...line('x'), parsed: { line: '42', line_extracted: 'y', time: 'noon' } }]
  expect(JSON.parse(fileOf(lines, 'json', []))).toEqual({
    time: '1970-01-01T00:00:00.001Z',
    timestamp_ns: '1000000',
    line: 'x',
    app: 'a',
    line_extracted_extracted: '42',
    line_extracted: 'y',
    time_extracted: 'noon',
  })
  expect(fileOf(lines, 'csv', []).split('\n')[0]).toBe(
    'time,line,app,line_extracted_extracted,line_extracted,time_extracted',
  )
})

test('a file has the columns of the list, also those that only the text of a line has', () => {
  const lines = [
    line('msg=paid order=17', { msg: 'paid', order: '17' }),
    line('{"order":18,"line":3}', { order: '18', line: '3' }),
    line('plain'),
  ]
  const columns = ['order', 'line', 'absent']
  expect(fileOf(lines, 'csv', columns).replaceAll('1970-01-01T00:00:00.001Z,', '').split('\n')).toEqual([
    'time,line,order,line_extracted,absent,app',
    'msg=paid order=17,17,,,a',
    '"{""order"":18,""line"":3}",18,3,,a',
    'plain,,,,a',
    '',
  ])
  expect(fileOf(lines.slice(0, 1), 'csv', ['order'], true)).toBe('time,order\n1970-01-01T00:00:00.001Z,17\n')
  expect(JSON.parse(fileOf(lines.slice(0, 1), 'json', columns))).toMatchObject({ order: '17', app: 'a' })
})

test('a line keeps its millisecond', () => {
  const times = Array.from({ length: 100 }, (_, at) => 1_793_487_600_000 + at)
  for (const rest of ['000000', '999999']) {
    expect(times.map((ms) => new Date(msOfNs(`${ms}${rest}`)).getTime())).toEqual(times)
  }
})
