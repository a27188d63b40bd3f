files: {/targets.json: '[{"targets": ["127.0.0.1:20000"], "labels": {"via": "file"}}]'}
answers: {/targets: [{targets: ["127.0.0.1:20000"], labels: {via: http}}]}
wait: 28
