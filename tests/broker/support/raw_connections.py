"""Connections that send only ApiVersions."""

import socket
import struct

API_VERSIONS = struct.pack(">ihhih", 10, 18, 0, 1, 0)
BIND_ADDRESS_NO_PORT = 24


def connect(port, host="127.0.0.1"):
    client = socket.socket()
    client.setsockopt(socket.IPPROTO_IP, BIND_ADDRESS_NO_PORT, 1)
    client.bind((host, 0))
    client.connect(("127.0.0.1", port))
    return client


def ask(client):
    client.sendall(API_VERSIONS)
    size = struct.unpack(">i", client.recv(4, socket.MSG_WAITALL))[0]
    return client.recv(size, socket.MSG_WAITALL)
