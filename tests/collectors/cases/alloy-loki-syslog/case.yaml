send:
  - tcp: 1514
    body: |
      <165>1 2024-11-03T10:00:00Z web-1 shop 42 ID7 [order@1 id="9"] order placed
