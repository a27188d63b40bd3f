ns:
- name: g
  rules:
  - record: r
    expr: "1"
  trefoil_owner: '{"name":"shop-editor","policy":{"hidden":[{"fields":["customer"],"name":"customers","patterns":[],"values":[]}],"selectors":["{namespace=\"shop\"}"]},"version":1}'
