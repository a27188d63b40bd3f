send:
  - {tcp: 1514, body: "<34>Oct 11 22:14:15 host su: failed\nCEF:0|a|b\n7 one\ntwo"}
