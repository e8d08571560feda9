"""Mount a FUSE file system that never answers, so that its users cannot be killed.

Usage: unshare -m python3 hung_disk.py DIRECTORY. Other processes reach the mount as
/proc/PID/cwd/DIRECTORY once "ready" is printed. They are released when this process exits.
"""
import os
import struct
import subprocess
import sys

REQUEST_BYTES = 1 << 20

fd = os.open("/dev/fuse", os.O_RDWR)
options = f"fd={fd},rootmode=40000,user_id=0,group_id=0"
subprocess.run(["mount", "-i", "-t", "fuse", "-o", options, "none", sys.argv[1]],
               pass_fds=[fd], check=True)
# Answer FUSE_INIT with protocol 7.22; see fuse(4).
_, _, unique = struct.unpack_from("=IIQ", os.read(fd, REQUEST_BYTES))
os.write(fd, struct.pack("=IiQII16x", 40, 0, unique, 7, 22))
print("ready", flush=True)
while True:
    os.read(fd, REQUEST_BYTES)  # a request that has been read can no longer be withdrawn
