files: {/text/shop.prom: "@page.txt"}
varies: [{records: node_load|duration|mtime, fields: value}]
wait: 22
