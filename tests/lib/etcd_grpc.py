"""A thin gRPC client of etcd's API for tests, based on the stubs of python3-etcd3.

Those stubs describe etcd 3.3, so the later fields of Watch are added here.
"""

import queue

import grpc
from etcd3.etcdrpc import auth_pb2, kv_pb2, rpc_pb2
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

TIMEOUT_S = 120
Field = descriptor_pb2.FieldDescriptorProto


def load_messages():
    files = [descriptor_pb2.FileDescriptorProto.FromString(module.DESCRIPTOR.serialized_pb)
             for module in (auth_pb2, kv_pb2, rpc_pb2)]
    files[-1].message_type.add(name="WatchProgressRequest")
    types = {message.name: message for message in files[-1].message_type}
    for message, name, number, kind in [("WatchCreateRequest", "watch_id", 7, Field.TYPE_INT64),
                                        ("WatchCreateRequest", "fragment", 8, Field.TYPE_BOOL),
                                        ("WatchResponse", "fragment", 7, Field.TYPE_BOOL)]:
        types[message].field.add(name=name, number=number, type=kind, label=Field.LABEL_OPTIONAL)
    types["WatchRequest"].field.add(name="progress_request", number=3, type=Field.TYPE_MESSAGE,
                                    type_name=".etcdserverpb.WatchProgressRequest",
                                    label=Field.LABEL_OPTIONAL)
    pool = descriptor_pool.DescriptorPool()
    for file in files:
        pool.Add(file)
    return message_factory.MessageFactory(pool).GetMessages([files[-1].name])


MESSAGES = load_messages()


def message(name, /, **fields):
    return MESSAGES["etcdserverpb." + name](**fields)


class Stream:
    """A bidirectional call. The server's responses are read only when receive is called."""

    def __init__(self, client, service, method, metadata):
        self.method = method
        self.requests = queue.SimpleQueue()
        call = client.channel.stream_stream(
            f"/etcdserverpb.{service}/{method}",
            response_deserializer=message(method + "Response").FromString)
        self.call = call(iter(self.requests.get, None), metadata=metadata, timeout=TIMEOUT_S)

    def send(self, **fields):
        self.requests.put(message(self.method + "Request", **fields).SerializeToString())

    def end_input(self):
        self.requests.put(None)

    def receive(self):
        return next(self.call)

    def close(self):
        self.call.cancel()
        self.end_input()


class Client:
    """One connection, whose flow control window does not grow."""

    def __init__(self, url):
        self.channel = grpc.insecure_channel(url.removeprefix("http://"), options=[
            ("grpc.max_receive_message_length", -1), ("grpc.use_local_subchannel_pool", 1),
            ("grpc.http2.bdp_probe", 0), ("grpc.enable_http_proxy", 0)])
        self.metadata = []

    def call(self, path, type_name, /, **fields):
        """Call a unary method, such as KV/Put, whose request type is type_name + "Request"."""
        call = self.channel.unary_unary("/etcdserverpb." + path)
        answer = call(message(type_name + "Request", **fields).SerializeToString(),
                      metadata=self.metadata, timeout=TIMEOUT_S)
        return message(type_name + "Response").FromString(answer)

    def put(self, key, value=b"", **fields):
        """Write a key and return the revision."""
        return self.call("KV/Put", "Put", key=key, value=value, **fields).header.revision

    def compact(self, revision):
        self.call("KV/Compact", "Compaction", revision=revision)

    def watch(self, *metadata):
        return Stream(self, "Watch", "Watch", self.metadata + list(metadata))

    def keep_alive(self, *metadata):
        return Stream(self, "Lease", "LeaseKeepAlive", self.metadata + list(metadata))
