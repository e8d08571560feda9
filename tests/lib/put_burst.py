#!/usr/bin/python3
"""put_burst.py URL COUNT: send COUNT concurrent puts of 1 MB on one gRPC connection.

Print the status of each put. Fail unless a keepalive stream on that connection survives the burst.
"""
import sys

import etcd_grpc


def main(url, count):
    client = etcd_grpc.Client(url)
    lease = client.call("Lease/LeaseGrant", "LeaseGrant", TTL=3600).ID
    renewals = client.keep_alive()
    renewals.send(ID=lease)
    renewals.receive()
    put = client.channel.unary_unary("/etcdserverpb.KV/Put")
    request = etcd_grpc.message("PutRequest", key=b"k", value=bytes(1_000_000)).SerializeToString()
    for call in [put.future(request, timeout=etcd_grpc.TIMEOUT_S) for _ in range(int(count))]:
        print(call.code().name)
    renewals.send(ID=lease)
    assert renewals.receive().TTL > 0
    renewals.close()


if __name__ == "__main__":
    main(*sys.argv[1:])
