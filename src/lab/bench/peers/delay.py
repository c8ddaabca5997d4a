"""Delays packets, for kernels with or without netem.

  python delay.py DEVICE MILLISECONDS

creates a TUN device, and writes each packet that is routed to it back after that time. It ends with its input.
"""

import collections
import fcntl
import os
import select
import struct
import sys
import time

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x0001, 0x1000


def delay(device: str, seconds: float) -> None:
    tun = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(tun, TUNSETIFF, struct.pack("16sH22x", device.encode(), IFF_TUN | IFF_NO_PI))
    print('{"ready": true}', flush=True)
    # Holds no more than the limited lines deliver in that time.
    waiting: collections.deque[tuple[float, bytes]] = collections.deque()
    while True:
        timeout = max(0, waiting[0][0] - time.monotonic()) if waiting else None
        readable, _, _ = select.select([tun, sys.stdin], [], [], timeout)
        if sys.stdin in readable:
            return
        if readable:
            waiting.append((time.monotonic() + seconds, os.read(tun, 1 << 16)))
        while waiting and waiting[0][0] <= time.monotonic():
            os.write(tun, waiting.popleft()[1])


if __name__ == "__main__":
    delay(sys.argv[1], float(sys.argv[2]) / 1000)
