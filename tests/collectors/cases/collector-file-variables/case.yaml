env:
  OWN_HOST: 127.0.0.1
  OWN_PORT: "4400"
  NUMBER: "7"
  EMPTY: ""
  SERVER: http://127.0.0.1:20001
  HEADERS: "{x-team: shop}"
  PROCESSORS: "[attributes]"
files: {/etc/team: shop}
send:
  - {otlp: 4400, signals: [logs]}
