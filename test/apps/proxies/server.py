"""A backend that answers with its port, and finishes its requests on SIGTERM. Files in its folder steer it."""

import os
import signal
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

PORT = os.environ["PORT"]


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        if self.path == "/held":
            print("holding", flush=True)
            while not os.path.exists(f"release-{PORT}"):
                time.sleep(0.05)
        is_sick = self.path == "/health" and os.path.exists(f"sick-{PORT}")
        body = b"orders_total 1\n" if self.path == "/metrics" else PORT.encode()
        time.sleep(0.02)  # so that stops and reloads meet open requests
        self.send_response(503 if is_sick else 200)
        self.send_header("Content-Type", "text/plain; version=0.0.4")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_GET

    def log_message(self, *_: object) -> None:
        pass


class Server(ThreadingHTTPServer):
    daemon_threads = False
    request_queue_size = 128


with Server(("127.0.0.1", int(PORT)), Handler) as server:
    signal.signal(signal.SIGTERM, lambda *_: threading.Thread(target=server.shutdown).start())
    print(f"pid {os.getpid()}", flush=True)
    server.serve_forever(0.02)
    print("finishing", flush=True)
