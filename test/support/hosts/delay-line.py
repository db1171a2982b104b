"""delay-line.py DEVICE MILLISECONDS

Creates a tun device that returns each packet to the kernel after a delay, until standard input ends. It does the work of
netem, which many kernels lack. Node can neither create such a device nor wait for less than a millisecond.
"""

import collections
import fcntl
import os
import select
import struct
import sys
import time

TUNSETIFF = 0x400454CA
TUN_WITHOUT_HEADER = 0x1001
MAX_PACKET_BYTES = 65536

delay = float(sys.argv[2]) / 1000
device = os.open("/dev/net/tun", os.O_RDWR)
fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", sys.argv[1].encode(), TUN_WITHOUT_HEADER))
try:
    os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
except PermissionError:
    print("no real-time priority, so a busy machine lengthens the delay", file=sys.stderr)
print("ready", flush=True)

packets = collections.deque()
while True:
    wait = max(0, packets[0][0] - time.monotonic()) if packets else None
    readable = select.select([device, sys.stdin], [], [], wait)[0]
    if sys.stdin in readable:
        break
    if readable:
        packets.append((time.monotonic() + delay, os.read(device, MAX_PACKET_BYTES)))
    while packets and packets[0][0] <= time.monotonic():
        os.write(device, packets.popleft()[1])
