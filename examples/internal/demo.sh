# shellcheck shell=sh
# Shared by the demo scripts. Provides the holdfast command and a directory $tmp.
# On exit, stops the processes listed in $pids and removes the directory.
tmp=$(mktemp -d)
pids=
trap 'kill $pids 2>/dev/null || true; wait; rm -rf "$tmp"' EXIT
trap 'exit 1' HUP INT TERM
if ! command -v holdfast >/dev/null; then
	go build -o "$tmp/holdfast" example.com/holdfast/cmd/holdfast
	PATH=$tmp:$PATH
fi
