#!/bin/sh
# Serves a temporary store and gives each worker a message.
set -eu
cd "$(dirname "$0")"
. ../internal/demo.sh

export HOLDFAST_STORE="$tmp/store"
holdfast init --on-dead-owner recover
mkfifo "$tmp/out"
holdfast serve --json --unix "$tmp/socket" --token-file "$tmp/token" >"$tmp/out" &
pids=$!
exec 3<"$tmp/out"
read -r _ <&3 # the server is listening

# try INTERPRETER SCRIPT runs a worker on a queue named after the interpreter.
try() {
	if ! command -v "$1" >/dev/null; then
		echo "skipping $2: $1 is not installed"
		return
	fi
	"$1" "$2" "$tmp/socket" "$tmp/token" "$1" &
	pids="$! $pids"
	result=$(holdfast enqueue "$1" '{"n":"9007199254740993"}' --wait --timeout 3m)
	echo "$2: 9007199254740993 squared is $result"
}
try python3 worker.py
try node worker.mjs
