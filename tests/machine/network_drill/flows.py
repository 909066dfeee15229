"""The servers and clients of the drill. Arguments: the file for records, a name, flows as JSON.

Each attempt appends [start in milliseconds, flow, outcome, detail]. The server records requests of
flows whose name begins with "denied", so that a packet counts even if its reply is dropped.
"""
import json, os, re, socket, struct, sys, threading, time

PORT = 8080
PAUSE_SECONDS = 0.2
TIMEOUT_SECONDS = 3
records = os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND)
own_name = sys.argv[2]


def record(start, *fields):
    os.write(records, (json.dumps([int(start * 1000), *fields]) + "\n").encode())


def spawn(work, *args):
    threading.Thread(target=work, args=args).start()


def respond(request):
    flow = re.search(r"flow: (.*)\r", request.decode())[1]
    if flow.startswith("denied"):
        record(time.time(), flow, "leaked", own_name)
    return f"HTTP/1.1 200 OK\r\npod: {own_name}\r\ncontent-length: 0\r\n\r\n".encode()


def serve_connection(connection):
    with connection:
        try:
            while request := connection.recv(4096):
                connection.sendall(respond(request))
        except OSError:
            pass


def serve_datagrams():
    server = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
    server.bind(("::", PORT))
    while True:
        request, client = server.recvfrom(4096)
        server.sendto(respond(request), client)


def exchange(client, request):
    client.sendall(request)
    response = client.recv(4096)
    if not response:
        raise OSError("closed")
    return response


def request_page(client, flow):
    request = f"GET /{flow['expected']} HTTP/1.1\r\nhost: shop.example\r\nflow: {flow['name']}\r\n\r\n"
    response = exchange(client, request.encode()).decode()
    pod = re.search(r"pod: (.*)\r", response)
    if pod is None:
        raise OSError(response.split("\r")[0])
    if "connection: close" in response:
        client.close()
    return pod[1]


def look_up(client, flow):
    labels = b"".join(bytes([len(one)]) + one.encode() for one in flow["lookup"].split("."))
    query = struct.pack("!6H", 1, 256, 1, 0, 0, 0) + labels + struct.pack("!B2H", 0, 1, 1)
    prefix = b"" if flow["kind"] == "udp" else struct.pack("!H", len(query))
    response = exchange(client, prefix + query)[len(prefix):]
    if response[3] & 15 == 2:
        raise OSError("SERVFAIL")
    return socket.inet_ntoa(response[-4:])


def run_flow(flow):
    """The kind "udp" keeps its socket through all errors, "tcp" until an error, "new" for one use."""
    kind, host = flow["kind"], flow["host"]
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    client = None
    while True:
        start = time.time()
        try:
            if client is None or client.fileno() < 0:
                client = socket.socket(family, socket.SOCK_DGRAM if kind == "udp" else socket.SOCK_STREAM)
                client.settimeout(PAUSE_SECONDS if flow["expected"] is None else TIMEOUT_SECONDS)
                if flow["expected"] is None:
                    # Linux gives odd ports to `bind`, and even ones to the ingress proxy's `connect`.
                    client.bind(("", 0))
                client.connect((host, flow["port"]))
            found = (look_up if "lookup" in flow else request_page)(client, flow)
            if flow["expected"] is None:
                record(start, flow["name"], "leaked", found)
            else:
                record(start, flow["name"], "ok" if found.startswith(flow["expected"]) else "wrong", found)
            if kind == "new":
                client.close()
        except OSError as error:
            record(start, flow["name"], "ok" if flow["expected"] is None else "failed", str(error))
            if kind != "udp":
                client.close()
        time.sleep(PAUSE_SECONDS)


spawn(serve_datagrams)
listener = socket.create_server(("::", PORT), family=socket.AF_INET6, dualstack_ipv6=True)
for one in json.loads(sys.argv[3]):
    spawn(run_flow, one)
while True:
    spawn(serve_connection, listener.accept()[0])
