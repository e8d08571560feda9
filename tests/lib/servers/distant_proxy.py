"""Forwards TCP connections to a port of this host, as if that server were far away.

    distant_proxy.py PORT MILLISECONDS

It prints its own port, and delays each response by the given time. It then prints a line for each
round trip: whenever a server begins to respond to what its client has sent.
"""

import asyncio
import contextlib
import sys


class Connection:
    def __init__(self):
        self.awaits_response = False

    async def forward_requests(self, client, server):
        while data := await client.read(65536):
            self.awaits_response = True
            server.write(data)
        server.write_eof()

    async def forward_responses(self, server, client):
        """Give each piece its own timer, so that the delays of a long response do not add up."""
        delay = int(sys.argv[2]) / 1000
        while data := await server.read(65536):
            if self.awaits_response:
                print("round trip", flush=True)
            self.awaits_response = False
            asyncio.get_running_loop().call_later(delay, client.write, data)
        await asyncio.sleep(delay)
        client.close()


async def serve(from_client, to_client):
    connection = Connection()
    with contextlib.suppress(OSError), contextlib.closing(to_client):
        from_server, to_server = await asyncio.open_connection("127.0.0.1", int(sys.argv[1]))
        with contextlib.closing(to_server):
            await asyncio.gather(connection.forward_requests(from_client, to_server),
                                 connection.forward_responses(from_server, to_client))


async def main():
    server = await asyncio.start_server(serve, "127.0.0.1", 0)
    print(server.sockets[0].getsockname()[1], flush=True)
    await server.serve_forever()


asyncio.run(main())
