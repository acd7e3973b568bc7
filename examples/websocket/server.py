"""A WebSocket backend behind a proxy that asks Rescind (deploy/recipes): it ends each
connection as soon as the token with which it began is revoked or expires. The proxy alone
can't, since it asks once, when the connection begins.

  pip install websockets   (Debian: apt install python3-websockets)
  PORT=9000 NODES=http://127.0.0.1:8080,http://127.0.0.1:8081 python3 server.py

By default, websockets takes header lines of 8 KiB. For tokens of up to 32 KiB, use version 13
or later, and set WEBSOCKETS_MAX_LINE_LENGTH=81920.
"""
import asyncio
import itertools
import os
import re
from urllib.parse import urlsplit

import websockets

NODES = os.environ.get("NODES", "http://127.0.0.1:8080").split(",")


async def serve(socket, _path=None):
    headers = socket.request.headers if hasattr(socket, "request") else socket.request_headers
    watch = asyncio.create_task(end_with_token(socket, token_of(headers)))
    try:
        async for message in socket:
            await socket.send(f"{headers.get('X-Auth-Subject')}: {message}")
    finally:
        watch.cancel()


def token_of(headers):
    """The token is where the proxy found it: browsers can only send a cookie."""
    found = re.match(r"(?i)Bearer (\S+)", headers.get("Authorization", ""))
    found = found or re.search(r"(?:^|; *)token=([^;]+)", headers.get("Cookie", ""))
    return found[1] if found else ""


async def end_with_token(socket, token):
    """Any answer but 401 and 204, or none, says nothing of the token: the next node is asked."""
    for node in itertools.cycle(NODES):
        try:
            status = await asyncio.wait_for(ask(node, token), 35)
        except (OSError, asyncio.TimeoutError, IndexError, ValueError):
            status = 0
        if status == 401:
            return await socket.close(4401, "logged out")
        if status != 204:
            await asyncio.sleep(1)


async def ask(node, token):
    """Asks a node, which answers 401 once the token is over, and 204 after 30 s if it is not."""
    url = urlsplit(node)
    tls = url.scheme == "https"
    reader, writer = await asyncio.open_connection(url.hostname, url.port or (443 if tls else 80), ssl=tls or None)
    try:
        writer.write(
            f"GET /v1/session/events?timeout=30s HTTP/1.1\r\nHost: {url.netloc}\r\n"
            f"Authorization: Bearer {token}\r\nConnection: close\r\n\r\n".encode()
        )
        return int((await reader.readline()).split()[1])
    finally:
        writer.close()


async def main():
    async with websockets.serve(serve, "127.0.0.1", int(os.environ.get("PORT", 9000))):
        await asyncio.Future()


asyncio.run(main())
