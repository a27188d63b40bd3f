files:
  /logs/shop/app.log: "one\n more\ntwo\n"
  /logs/payroll/app.log: "salary\n"
  /logs/old.log: "sent\nnew\n"
  /logs/positions.yaml: "positions:\n  /logs/old.log: \"5\"\n"
wait: 8
