# HAProxy with the configuration of the Compose demos. A mounted file would fail where the engine cannot see the clone,
# or where HAProxy's user, 99, may not read it.
FROM haproxy:3.2-alpine
COPY --chown=99:99 replicas-haproxy.cfg /usr/local/etc/haproxy/haproxy.cfg
