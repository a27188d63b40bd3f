files:
  /opt/bin/journalctl: |
    #!/bin/sh
    echo '{"__CURSOR":"a","__REALTIME_TIMESTAMP":"1760220855003000","MESSAGE":"started","_SYSTEMD_UNIT":"ssh.service","PRIORITY":"6"}'
    echo '{"__CURSOR":"b","__REALTIME_TIMESTAMP":"1760220856003000","MESSAGE":[104,105],"_SYSTEMD_UNIT":"ssh.service","BYTES":[1,2],"TWICE":["a","b"],"LARGE":null}'
    exec sleep 600
