#!/bin/sh
# Serves a temporary store and gives the worker a message.
set -eu
cd "$(dirname "$0")"
command -v python3 >/dev/null || { echo "this demo needs python3" >&2; exit 1; }
. ../internal/demo.sh

export HOLDFAST_STORE="$tmp/store"
holdfast init --on-dead-owner recover
mkfifo "$tmp/out"
holdfast serve --json --unix "$tmp/socket" --token-file "$tmp/token" >"$tmp/out" &
pids=$!
exec 3<"$tmp/out"
read -r _ <&3 # the server is listening

python3 worker.py "$tmp/socket" "$tmp/token" squares &
pids="$! $pids"
result=$(holdfast enqueue squares '{"n":"9007199254740993"}' --wait --timeout 3m)
echo "9007199254740993 squared is $result"
