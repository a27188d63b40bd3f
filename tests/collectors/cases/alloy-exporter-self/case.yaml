varies: [{records: '"name": "(?!up")'}]
wait: 22
