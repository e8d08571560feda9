"""Usage: tls_flood_server.py PORT MODE

An HTTPS server that sends TLS messages without end. It uses server.pem and server.key.

hello   HelloRequest instead of a handshake
update  KeyUpdate instead of a response
body    KeyUpdate within a body that ends with the connection
after   NewSessionTicket after a complete response
large   NewSessionTicket of 64 KiB instead of a response
split   NewSessionTicket in records of one byte instead of a response
honest  no flood: a body of 20,000 records of one byte, with an occasional KeyUpdate
"""
import contextlib
import ctypes
import hmac
import itertools
import socket
import struct
import sys
import threading

FILETYPE_PEM = 1
GCM_GET_TAG = 16
HANDSHAKE, APPLICATION_DATA = b"\x16", b"\x17"
HELLO_REQUESTS = b"\x16\x03\x03\x40\x00" + bytes(0x4000)


class Pointer(ctypes.c_void_p):
    """A result that ctypes does not convert to an integer."""


# The ssl module cannot send a KeyUpdate.
lib = ctypes.CDLL("libssl.so.3")
lib.TLS_server_method.restype = lib.SSL_CTX_new.restype = lib.SSL_new.restype = Pointer
lib.EVP_CIPHER_CTX_new.restype = lib.EVP_aes_128_gcm.restype = Pointer
session = threading.local()


@ctypes.CFUNCTYPE(None, ctypes.c_void_p, ctypes.c_char_p)
def keep_secret(_, line):
    if line.startswith(b"SERVER_TRAFFIC_SECRET_0 "):
        session.secret = bytes.fromhex(line.split()[2].decode())


def derive(label, size):
    """HKDF-Expand-Label of RFC 8446, section 7.1."""
    info = struct.pack(">HB", size, len(label)) + label + b"\0\1"
    return hmac.digest(session.secret, info, "sha256")[:size]


def encrypt(contents):
    """Yield a record for each content, which ends with its type (RFC 8446, section 5.2)."""
    key, iv = derive(b"tls13 key", 16), int.from_bytes(derive(b"tls13 iv", 12), "big")
    cipher, size = lib.EVP_CIPHER_CTX_new(), ctypes.byref(ctypes.c_int())
    for number, content in enumerate(contents):
        header = APPLICATION_DATA + struct.pack(">HH", 0x303, len(content) + 16)
        text, tag = ctypes.create_string_buffer(len(content)), ctypes.create_string_buffer(16)
        lib.EVP_EncryptInit(cipher, lib.EVP_aes_128_gcm(), key, (iv ^ number).to_bytes(12, "big"))
        lib.EVP_EncryptUpdate(cipher, None, size, header, len(header))
        lib.EVP_EncryptUpdate(cipher, text, size, content, len(content))
        lib.EVP_EncryptFinal(cipher, tag, size)
        lib.EVP_CIPHER_CTX_ctrl(cipher, GCM_GET_TAG, 16, tag)
        yield header + text.raw + tag.raw


def ticket(size):
    return struct.pack(">IIIBH", (4 << 24) + size + 13, 60, 0, 0, size) + bytes(size + 2)


def ticket_contents(mode):
    """Unlike libssl, fill each record, so that tickets arrive faster than a client reads them."""
    data = ticket(1) * 900 if mode == "after" else ticket(0xffff)
    step = 1 if mode == "split" else 0x4000
    if mode == "after":
        yield b"HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\nx" + APPLICATION_DATA
    for start in itertools.cycle(range(0, len(data), step)):
        yield data[start:start + step] + HANDSHAKE


def write(ssl, data):
    lib.SSL_write(ssl, data, len(data))


def update_key(ssl):
    return lib.SSL_key_update(ssl, 0) == 1 and lib.SSL_do_handshake(ssl) == 1


def serve(connection, ssl, mode):
    while mode == "hello":
        connection.sendall(HELLO_REQUESTS * 64)
    lib.SSL_set_fd(ssl, connection.fileno())
    lib.SSL_accept(ssl)
    lib.SSL_read(ssl, ctypes.create_string_buffer(16384), 16384)
    if mode in ("after", "large", "split"):
        records = encrypt(ticket_contents(mode))
        while True:
            connection.sendall(b"".join(itertools.islice(records, 64)))
    if mode == "honest":
        write(ssl, b"HTTP/1.1 200 OK\r\nContent-Length: 20000\r\n\r\n")
        for i in range(20000):
            if i % 200 == 0:
                update_key(ssl)
            write(ssl, b"x")
        return
    if mode == "body":
        write(ssl, b"HTTP/1.0 200 OK\r\n\r\nx")
    while update_key(ssl):
        pass


def run_session(connection, context):
    ssl = lib.SSL_new(context)
    with connection, contextlib.suppress(OSError):
        serve(connection, ssl, sys.argv[2])
    lib.SSL_free(ssl)


def main():
    context = lib.SSL_CTX_new(lib.TLS_server_method())
    assert lib.SSL_CTX_use_certificate_chain_file(context, b"server.pem") == 1
    assert lib.SSL_CTX_use_PrivateKey_file(context, b"server.key", FILETYPE_PEM) == 1
    assert lib.SSL_CTX_set_ciphersuites(context, b"TLS_AES_128_GCM_SHA256") == 1
    lib.SSL_CTX_set_num_tickets(context, ctypes.c_size_t(0))  # encrypt starts with record 0
    lib.SSL_CTX_set_keylog_callback(context, keep_secret)
    listener = socket.create_server(("127.0.0.1", int(sys.argv[1])))
    print("ready", flush=True)
    while True:
        threading.Thread(target=run_session, args=(listener.accept()[0], context)).start()


main()
