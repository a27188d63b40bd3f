send:
- {tcp: 1514, body: '<34>1 2024-11-03T10:00:00Z host app 7 id - text

    '}
- {tcp: 1515, body: '<34>1 2024-11-03T10:00:00Z host app 7 id - text

    no header

    '}
- {tcp: 1516, body: '<34>Nov  3 10:00:00 host app[7]: text

    '}
