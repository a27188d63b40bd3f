import { expect, test } from 'vitest'
import { exampleText, queryText } from './findingWords'

const CART = 'resource.service.name = "cart"'

test.each([
  ['traceql', `{ ${CART} }`, 'Traces of cart'],
  ['traceql', `{ ${CART} && status = error }`, 'Failed traces of cart'],
  ['traceql', `{ ${CART} && name = "GET /items" && duration > 360ms }`, 'Slow traces of GET /items'],
  ['traceql', `{ ${CART} && name = "say \\"status = error\\"" }`, 'Traces of say "status = error"'],
  ['traceql', `{ ${CART} && (kind = client || kind = producer) && status = error }`, 'Failed calls from cart'],
  ['traceql', `{ ${CART} && duration > 5ms } > { resource.service.name = "db" }`, 'Slow calls from cart'],
  ['traceql', '{ status = error }', 'Failed traces'],
  ['logql', '{service_name="a|=b"}', 'Logs of a|=b'],
  ['logql', '{service_name="cart"} | detected_level=~"error|critical|fatal"', 'Error logs of cart'],
  ['logql', '{service_name="cart"} |= "waiting" | detected_level="warn"', 'Logs with this message'],
  ['logql', '{service_name="cart"} | exception_type="PoolTimeout"', 'Logs with PoolTimeout'],
  ['promql', 'sum(increase(kube_pod_container_status_restarts_total{pod="a"}[5m]))', 'Chart of restarts'],
  ['promql', 'sum(container_memory_working_set_bytes{pod="a"})', 'Chart of memory usage'],
  ['promql', 'max(queue_depth{job="cpu"})', 'Chart of queue_depth'],
] as const)('the link to the %s query %s reads “%s”', (language, text, expected) => {
  expect(queryText({ language, text })).toBe(expected)
})

test('an example trace is named after the query of its fact', () => {
  expect(exampleText({ language: 'traceql', text: `{ ${CART} && duration > 5ms }` })).toBe('a slow trace')
  expect(exampleText({ language: 'logql', text: '{a="b"} |= "status = error"' })).toBe('a trace with this log line')
  expect(exampleText(null)).toBe('an example trace')
})
