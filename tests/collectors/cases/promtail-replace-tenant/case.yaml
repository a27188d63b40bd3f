files:
  /a.log: "order 1 of 20\n  none\n"
wait: 10
