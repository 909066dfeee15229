"""Serves the ports of a node (`serve`), or tries the probes of its input and prints which succeed."""
import http.client
import http.server
import json
import socket
import struct
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

SECONDS = 2


def family_of(address):
    return socket.AF_INET6 if ":" in address else socket.AF_INET


def try_tcp(address, port):
    with socket.create_connection((address, port), SECONDS):
        return True


def try_http(address, port, host="any.test"):
    connection = http.client.HTTPConnection(address, port, timeout=SECONDS)
    connection.request("GET", "/", headers={"Host": host})
    status = connection.getresponse().status
    # The ingress proxy's own responses.
    return status < 500 and status != 404


def exchange(client, message, address, port):
    client.settimeout(SECONDS)
    client.sendto(message, (address, port))
    return client.recv(999)


def try_dns(address, port):
    labels = "kubernetes.default.svc.cluster.local.".encode().split(b".")
    name = b"".join(bytes([len(label)]) + label for label in labels)
    query = struct.pack("!6H", 1, 0x100, 1, 0, 0, 0) + name + struct.pack("!2H", 1, 1)
    with socket.socket(family_of(address), socket.SOCK_DGRAM) as client:
        return exchange(client, query, address, port)[3] & 15 == 0


def try_tunnel(address, port, mac, echo):
    """Sends a datagram for the node's echo port in VXLAN; the reply takes the usual way."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as route:
        route.connect((address, port))
        own = route.getsockname()[0]
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client:
        client.bind((own, 0))
        udp = struct.pack("!4H", client.getsockname()[1], echo, 9, 0) + b"x"
        ends = socket.inet_aton(own) + socket.inet_aton(address)
        start = struct.pack("!5H", 0x4500, 20 + len(udp), 0, 0, 0x4011)
        checksum = -sum(struct.unpack("!9H", start + ends)) % 0xFFFF
        frame = bytes.fromhex(mac.replace(":", "") + "020000000001" + "0800")
        frame += start + struct.pack("!H", checksum) + ends + udp
        return exchange(client, bytes.fromhex("0800000000000100") + frame, address, port) == b"x"


def attempt(probe):
    kinds = {"tcp": try_tcp, "http": try_http, "dns": try_dns, "tunnel": try_tunnel}
    try:
        return kinds[probe.pop("kind")](**probe)
    except OSError:
        return False


class Page(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_):
        pass


class Server(http.server.ThreadingHTTPServer):
    address_family = socket.AF_INET6

    def server_bind(self):
        # The default looks up the machine's name.
        self.socket.bind(self.server_address)


def echo_forever(server):
    while True:
        server.sendto(*server.recvfrom(99))


def serve(port, loopback_port):
    echo = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    echo.bind(("", port))
    threading.Thread(target=echo_forever, args=(echo,), daemon=True).start()
    for place in [("::", port), ("::ffff:127.0.0.1", loopback_port)]:
        threading.Thread(target=Server(place, Page).serve_forever, daemon=True).start()
    sys.stdin.read()


if sys.argv[1:2] == ["serve"]:
    serve(*map(int, sys.argv[2:]))
else:
    print(json.dumps(list(ThreadPoolExecutor(32).map(attempt, json.load(sys.stdin)))))
