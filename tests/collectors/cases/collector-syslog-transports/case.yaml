send:
  - {tcp: 1514, body: "<165>1 2025-10-11T22:14:15.003Z host app 12 ID47 [ex@1 a=\"3\"] first \nnot syslog\n<11>1 2025-10-11T22:14:16Z host app - - - last"}
  - {tcp: 1515, body: "40 <11>1 2025-10-11T22:14:16Z h a - - - x\ny39 <11>1 2025-10-11T22:14:16Z h a - - - z\n"}
  - {udp: 1516, body: "<14>1 2025-10-11T22:14:17Z host app - - - two\nlines\n"}
