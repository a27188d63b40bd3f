files:
  /host/proc/stat: |
    cpu  300 30 70 9000 50 10 20 6 0 0
    cpu0 100 10 30 4000 20 4 8 2 0 0
    cpu1 200 20 40 5000 30 6 12 4 0 0
    btime 1700000000
    processes 4711
    procs_running 2
    procs_blocked 1
  /host/proc/uptime: "1000.50 900.00\n"
  /host/proc/loadavg: "0.50 1.25 2.00 2/30 99\n"
  /host/proc/meminfo: |
    MemTotal: 7000 kB
    MemFree: 1000 kB
    MemAvailable: 4000 kB
    Buffers: 200 kB
    Cached: 2000 kB
    Dirty: 12 kB
    Shmem: 34 kB
    SReclaimable: 300 kB
    SUnreclaim: 100 kB
    HugePages_Total: 9
    HugePages_Free: 3
    HugePages_Rsvd: 2
    HugePages_Surp: 1
    Hugepagesize: 2048 kB
  /host/proc/vmstat: "pgpgin 1\npgpgout 2\npswpin 3\npswpout 4\npgfault 50\npgmajfault 6\n"
  /host/proc/swaps: "Filename Type Size Used Priority\n"
  /host/proc/diskstats: |
    7 0 loop0 1 1 1 1 1 1 1 1 1 1 1
    8 0 sda 1 2 3 4 5 6 7 8 9 10 11
    8 16 sdb 0 0 0 0 0 0 0 0 0 0 0
  /host/proc/filesystems: "nodev\tproc\n\text4\n"
  /host/my data/file: ""
  /host/proc/1/mountinfo: |
    1 0 8:1 / /my\040data ro,relatime shared:1 - ext4 /dev/sda1 rw
    2 1 8:2 / /boot rw - ext4 /dev/sda2 rw
    3 1 0:1 / /proc rw - proc proc rw
    4 1 8:1 /part /bound rw - ext4 /dev/sda1 rw
  /host/proc/net/dev: |
    Inter-| Receive | Transmit
     face | bytes | bytes
       lo: 1 1 0 0 0 0 0 0 1 1 0 0 0 0 0 0
     eth0: 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16
  /host/proc/net/tcp: |
    sl local_address rem_address st
    0: 0100007F:0050 00000000:0000 0A 0:0 0:0 0 0 0 11
    1: 0100007F:0050 0100007F:1000 01 0:0 0:0 0 0 0 12
    2: 0100007F:0050 0100007F:1001 05 0:0 0:0 0 0 0 13
  /host/proc/sys/net/netfilter/nf_conntrack_count: "5\n"
  /host/proc/sys/net/netfilter/nf_conntrack_max: "64\n"
  /host/proc/1/stat: &stat "1 (a-long-name-of-) S 0 1 1 0 -1 0 70 0 8 0 150 250 0 0 20 0 1 0 1234 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 17 0 0 0 30 0 0\n"
  /host/proc/1/status: &status "Name:\ta-long-name-of-\nState:\tS (sleeping)\nUid:\t0\t0\t0\t0\nVmSize:\t400 kB\nVmRSS:\t80 kB\n\
    Threads:\t1\nSigPnd:\t0000000000000000\nvoluntary_ctxt_switches:\t5\nnonvoluntary_ctxt_switches:\t6\n"
  /host/proc/1/task/1/stat: *stat
  /host/proc/1/task/1/status: *status
  /host/proc/1/statm: "100 20 0 0 0 0 0\n"
  /host/proc/1/comm: "a-long-name-of-\n"
  /host/proc/1/cmdline: "/bin/a-long-name-of-a-shop\0--port\080\0"
  /host/proc/1/cgroup: "0::/shop\n"
  /host/proc/1/limits: "Max pending signals 10 10 signals\n"
  /host/proc/1/io: "rchar: 1\nwchar: 2\nsyscr: 3\nsyscw: 4\nread_bytes: 5\nwrite_bytes: 6\n"
  /host/proc/1/fd/0: ""
varies:
  - {records: system.filesystem|uptime|logical.count, fields: asInt|asDouble}
  # The Collector takes the boot time from its own /proc.
  - {fields: startTimeUnixNano}
