files:
  /logs/app.log: |
    {"level":"warn","http":{"status":503},"ok":false,"text":"a<b"}
    paid total=3 note="two words"
send:
  - {tcp: 1514, body: "<11>1 2025-10-11T22:14:16Z host app - - - failed\n"}
