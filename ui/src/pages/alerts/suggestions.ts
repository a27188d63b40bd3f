// Rules that suit most installations, offered where there are none yet.

export interface RuleDraft {
  name: string
  query: string
  summary: string
  /** Language of a query that is a search, whose matches the rule counts. */
  searches?: 'logql'
  /** Why one wants it. */
  help: string
}

const failed = (condition: string) =>
  `sum by (service) (rate(traces_spanmetrics_calls_total{span_kind="SPAN_KIND_SERVER"${condition}}[5m]))`

export const SUGGESTIONS: RuleDraft[] = [
  {
    name: 'RequestsFail',
    query: `${failed(', status_code="STATUS_CODE_ERROR"')} / ${failed('')} > 0.05`,
    summary: '{{ $labels.service }} fails in more than 5 % of its requests',
    help: 'More than 5 % of the requests to a service fail. This rule needs traces.',
  },
  {
    name: 'ErrorLogged',
    query: '{service_name=~".+"} | detected_level=~"error|critical|fatal" | stats count() by (service_name)',
    summary: '{{ $labels.service_name }} has logged an error',
    searches: 'logql',
    help: 'A service logs any error. This rule needs logs.',
  },
  {
    name: 'ErrorsInLogs',
    query: 'sum by (service_name) (rate({service_name=~".+"} | detected_level=~"error|critical|fatal" [5m])) > 0.1',
    summary: '{{ $labels.service_name }} logs many errors',
    help: 'A service logs more than one error in ten seconds. This rule needs logs.',
  },
  {
    name: 'TargetDown',
    query: 'up == 0',
    summary: '{{ $labels.instance }} is down',
    help: 'A scrape target is down.',
  },
]
