varies: [{records: seconds, fields: value}]
wait: 22
