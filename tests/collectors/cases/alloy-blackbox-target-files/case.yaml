files: {/targets/all.yaml: '[{targets: ["127.0.0.1:20000", "127.0.0.1:9"], labels: {name: shop, module: port, team: a}}]'}
wait: 30
