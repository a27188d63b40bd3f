files:
  /logs/app.log: "@app.log"
  /rules.toml: |
    [[rules]]
    id = "password"
    regex = 'password=(\w+)'
