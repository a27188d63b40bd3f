files: {/logs/app.log: "@app.log"}
scrape: ["http://127.0.0.1:12345/metrics", "http://127.0.0.1:9080/metrics"]
varies: [{records: '"name": "(?!\w+_custom_)'}, {records: _custom_, fields: to}]
