// A WebSocket backend behind a proxy that asks Rescind (deploy/recipes): it ends each
// connection as soon as the token with which it began is revoked or expires. The proxy
// alone can't, since it asks once, when the connection begins.
//
//   npm install ws   (Debian: apt install node-ws)
//   PORT=9000 NODES=http://127.0.0.1:8080,http://127.0.0.1:8081 node server.js
const { createServer } = require("node:http");
const { WebSocketServer } = require("ws");

const nodes = (process.env.NODES || "http://127.0.0.1:8080").split(",");
// By default, Node takes 16 KiB of headers. A token has up to 32 KiB, and the proxy adds its claims.
const http = createServer({ maxHeaderSize: 128 * 1024 }, (_, response) => response.writeHead(426).end());
const server = new WebSocketServer({ server: http.listen(process.env.PORT || 9000, "127.0.0.1") });

server.on("connection", (socket, request) => {
  endWithToken(socket, tokenOf(request.headers));
  socket.on("error", () => socket.terminate());
  socket.on("message", (data) => socket.send(`${request.headers["x-auth-subject"]}: ${data}`));
});

// The token is where the proxy found it: browsers can only send a cookie.
function tokenOf(headers) {
  const found = /^Bearer (\S+)/i.exec(headers.authorization) || /(?:^|; *)token=([^;]+)/.exec(headers.cookie);
  return found ? found[1] : "";
}

// endWithToken asks a node, which answers 401 once the token is over, and 204 after 30 s
// if it is not. Any other answer, or none, says nothing of the token: the next node is asked.
async function endWithToken(socket, token) {
  for (let n = 0; socket.readyState === socket.OPEN; n++) {
    const asked = new AbortController();
    const stop = () => asked.abort();
    const late = setTimeout(stop, 35_000); // the node hangs
    socket.once("close", stop);
    let status = 0;
    try {
      const answer = await fetch(`${nodes[n % nodes.length]}/v1/session/events?timeout=30s`, {
        headers: { Authorization: `Bearer ${token}` },
        signal: asked.signal,
      });
      status = answer.status;
      await answer.body?.cancel();
    } catch {
      // No answer.
    }
    clearTimeout(late);
    socket.off("close", stop);
    if (status === 401) {
      socket.close(4401, "logged out");
    } else if (status !== 204) {
      await new Promise((again) => setTimeout(again, 1000));
    }
  }
}
