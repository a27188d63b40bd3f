answers:
  /containers/json:
  - Id: frames
    Names: [/frames]
    Ports:
    - {PrivatePort: 80, Type: tcp}
    - {PrivatePort: 81, Type: tcp}
    HostConfig: {NetworkMode: a}
    NetworkSettings:
      Networks:
        a: {NetworkID: n1, IPAddress: 127.0.0.1}
  - Id: terminal
    Names: [/terminal]
    Ports:
    - {PrivatePort: 80, Type: tcp}
    - {PrivatePort: 81, Type: tcp}
    HostConfig: {NetworkMode: a}
    NetworkSettings:
      Networks:
        a: {NetworkID: n1, IPAddress: 127.0.0.1}
  - Id: payroll
    Names: [/payroll]
    Ports:
    - {PrivatePort: 80, Type: tcp}
    - {PrivatePort: 81, Type: tcp}
    HostConfig: {NetworkMode: a}
    NetworkSettings:
      Networks:
        a: {NetworkID: n1, IPAddress: 127.0.0.1}
  /containers/frames/json:
    State: {Running: false, FinishedAt: '2024-11-03T11:00:00Z'}
    Config: {Tty: false}
  /containers/terminal/json:
    State: {Running: false, FinishedAt: '2024-11-03T11:00:00Z'}
    Config: {Tty: true}
  /containers/frames/logs: "\x01\0\0\0\0\0\0#2024-11-03T10:00:00.000000001Z out\n\x02\0\0\0\0\0\0(2024-11-03T10:00:01.000000001Z\
    \   error\r\n\x01\0\0\0\0\0\0 2024-11-03T10:00:02.000000001Z \n\x01\0\0\0\0\0\0#2024-11-03T10:00:03.000000001Z last"
  /containers/terminal/logs: "2024-11-03T10:00:00.000000001Z prompt\r\n2024-11-03T10:00:01.000000001Z \r\n2024-11-03T10:00:02.000000001Z\
    \ bye"
wait: 15
