# These steps check Rescind for other systems than Linux on amd64.

other_systems() {
  local code=0
  GOOS=darwin GOARCH=arm64 in_each_module go vet ./... || code=1
  GOOS=windows GOARCH=amd64 in_each_module go vet ./... || code=1
  return $code
}

windows() { in_wine .ci/step first_steps /usr/lib/wine/wine64; }

arm64() {
  need qemu-aarch64 qemu-user
  GOARCH=arm64 on_loopback .ci/step first_steps qemu-aarch64
}

# first_steps builds for the system that GOOS and GOARCH name. In an emulator, it then runs the commands that a new
# user tries first, and the tests of the filter and of tokens.
first_steps() { # EMULATOR
  local program
  program=$CI_TEMP/rescind$(go env GOEXE)
  go build -o "$program" ./cmd/node
  .ci/software/emulated-test "$1" "$program"
  reported go test -exec "$1" -timeout 30m ./filter/... ./token/... ./token/tokengrpc
}

# on_loopback runs a command in a network of its own, where the README's ports are free.
on_loopback() { # COMMAND ...
  need curl curl
  need ip iproute2
  unshare --net --map-root-user true || skip "a network namespace can't be made"
  go list -deps -test work >/dev/null # The modules can't be downloaded later.
  unshare --net --map-root-user sh -c 'ip link set lo up && exec "$@"' sh "$@"
}

# in_wine runs a command in an environment in which Go builds for Windows, and Wine can run the result.
in_wine() { # COMMAND ...
  need /usr/lib/wine/wine64 wine64
  need x86_64-w64-mingw32-ld binutils-mingw-w64-x86-64
  mkdir -p "$CI_TEMP/wine"
  write_wine_overlay "$CI_TEMP/wine"

  export GOOS=windows GOARCH=amd64 GOFLAGS="${GOFLAGS:-} -overlay=$CI_TEMP/wine/overlay.json"
  export WINEPREFIX=$CI_TEMP/wine/prefix WINEDEBUG=-all
  export WINEDLLOVERRIDES=mscoree,mshtml= # Otherwise Wine offers to download .NET and a browser.
  on_loopback .ci/step with_wineserver "$@"
}

# with_wineserver keeps one server for the whole command. The server owns the programs' sockets, so it must start in
# their network.
with_wineserver() { # COMMAND ...
  mkdir -p "$WINEPREFIX"
  /usr/lib/wine/wineserver64 --persistent
  trap '/usr/lib/wine/wineserver64 --kill' EXIT # This ends only the programs of WINEPREFIX.
  /usr/lib/wine/wine64 wineboot --init

  # Go's runtime needs ProcessPrng, which Wine 8 lacks. This DLL forwards it to RtlGenRandom.
  printf 'EXPORTS\nProcessPrng = advapi32.SystemFunction036\n' >"$CI_TEMP/wine/prng.def"
  x86_64-w64-mingw32-ld --shared --entry 0 "$CI_TEMP/wine/prng.def" \
    -o "$WINEPREFIX/drive_c/windows/system32/bcryptprimitives.dll"
  "$@"
}

# write_wine_overlay replaces two files of the standard library, which make calls that Wine 8 lacks. A UDP socket then
# sets SIO_UDP_CONNRESET twice and SIO_UDP_NETRESET never, and os.RemoveAll deletes as it does on an older Windows.
write_wine_overlay() { # DIRECTORY
  local sockets deletion
  sockets=$(go env GOROOT)/src/net/fd_windows.go
  deletion=$(go env GOROOT)/src/internal/syscall/windows/at_windows.go

  sed 's/windows\.SIO_UDP_NETRESET/syscall.SIO_UDP_CONNRESET/' "$sockets" >"$1/sockets.go"
  sed 's/^var TestDeleteatFallback bool$/var TestDeleteatFallback = true/' "$deletion" >"$1/deletion.go"
  if cmp -s "$sockets" "$1/sockets.go" || cmp -s "$deletion" "$1/deletion.go"; then
    echo "the overlay for Wine does not fit $(go env GOVERSION)" | tee "$CI_WHY"
    return 1
  fi
  printf '{"Replace": {"%s": "%s", "%s": "%s"}}\n' "$sockets" "$1/sockets.go" "$deletion" "$1/deletion.go" \
    >"$1/overlay.json"
}
