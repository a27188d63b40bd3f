send:
  - post: http://127.0.0.1:3500/loki/api/v1/push
    headers: {X-Scope-OrgID: shop}
    body: {streams: [{stream: {job: shop}, values: [["1730628000000000000", ready, {user: ann}]]}]}
