send:
- otlp: 4318
  body:
    resourceSpans:
    - scopeSpans:
      - spans:
        - {traceId: 93b885adfe0da089cdf634904fd59f71, spanId: 93b885adfe0da089, name: a, traceState: v=1}
        - {traceId: 55a54008ad1ba589aa210d2629c1df41, spanId: 55a54008ad1ba589, name: a, traceState: v=1}
        - {traceId: 9e688c58a5487b8eaf69c9e1005ad0bf, spanId: 9e688c58a5487b8e, name: a, traceState: v=1}
        - {traceId: 8666683506aacd900bbd5a74ac4edf68, spanId: 8666683506aacd90, name: a, traceState: v=1}
        - {traceId: ec7f7e7bb43742ce868145f71d37b53c, spanId: ec7f7e7bb43742ce, name: a, traceState: v=1}
        - {traceId: 8bb6c17838643f9691cc6a4de6c51709, spanId: 8bb6c17838643f96, name: a, traceState: v=1}
        - {traceId: 06eca1b437c7904cc3ce6546c8110110, spanId: 06eca1b437c7904c, name: a, traceState: v=1}
        - {traceId: 89e74e640b8c46257a29de0616794d5d, spanId: 89e74e640b8c4625, name: a, traceState: v=1}
        - {traceId: e2ba905bf306f46faca223d3cb20e2cf, spanId: e2ba905bf306f46f, name: a, traceState: v=1}
        - {traceId: 5e732a1878be2342dbfeff5fe3ca5aa3, spanId: 5e732a1878be2342, name: a, traceState: v=1}
- otlp: 4318
  body:
    resourceLogs:
    - scopeLogs:
      - logRecords:
        - {traceId: 93b885adfe0da089cdf634904fd59f71}
        - {traceId: 55a54008ad1ba589aa210d2629c1df41}
        - {traceId: 9e688c58a5487b8eaf69c9e1005ad0bf}
        - {traceId: 8666683506aacd900bbd5a74ac4edf68}
        - {traceId: ec7f7e7bb43742ce868145f71d37b53c}
        - {traceId: 8bb6c17838643f9691cc6a4de6c51709}
        - {traceId: 06eca1b437c7904cc3ce6546c8110110}
        - {traceId: 89e74e640b8c46257a29de0616794d5d}
        - {traceId: e2ba905bf306f46faca223d3cb20e2cf}
        - {traceId: 5e732a1878be2342dbfeff5fe3ca5aa3}
