# Usage: plant_journal.py DATABASE FILE
#
# Writes a rollback journal for an SQLite database that names FILE as its super-journal. The journal
# restores no page. See https://www.sqlite.org/fileformat.html#the_rollback_journal.

import os
import struct
import sys

MAGIC = bytes.fromhex("d9d505f920a163d7")
SECTOR_BYTES = 512

database, name = sys.argv[1], os.fsencode(os.path.abspath(sys.argv[2]))
with open(database, "rb") as file:
    (page_bytes,) = struct.unpack_from(">H", file.read(100), 16)
page_count = os.path.getsize(database) // page_bytes
header = MAGIC + struct.pack(">5I", 0, 0, page_count, SECTOR_BYTES, page_bytes)
lock_page = 0x40000000 // page_bytes + 1
trailer = struct.pack(">I", lock_page) + name + struct.pack(">2I", len(name), sum(name)) + MAGIC
with open(database + "-journal", "wb") as file:
    file.write(header.ljust(SECTOR_BYTES, b"\0") + trailer)
