# The image of /login, /orders and /chat. Build it from the top of the repository:
#
#   docker build -f examples/services/Dockerfile -t services .

FROM golang:1.27 AS build
WORKDIR /src
COPY . .
ENV CGO_ENABLED=0
RUN go build -trimpath -ldflags "-s -w" -o /out/rescind ./cmd/node && mkdir /out/keys
RUN go build -C examples -trimpath -ldflags "-s -w" -o /out/services/ ./services/...

# The command rescind beside a shell, with which Compose saves the followers' key: --target shell.
FROM golang:1.27 AS shell
COPY --from=build /out/rescind /bin/rescind
COPY --from=build --chown=65532:65532 /out/keys /keys
USER 65532:65532
ENTRYPOINT ["/bin/sh", "-ec"]

FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=build /out/services /
USER 65532:65532
