#!/bin/sh
# Queues three files, then uploads them to an unreliable local server.
set -eu
cd "$(dirname "$0")"
. ../internal/demo.sh

export SPOOL_STORE="$tmp/store" no_proxy=127.0.0.1
echo one >"$tmp/notes.txt"
echo two >"$tmp/Ann's photo [1].jpg"
: >"$tmp/empty.txt"
./spool add "$tmp"/*.txt "$tmp"/*.jpg

go build -o "$tmp/receiver" ./receiver
mkfifo "$tmp/url"
"$tmp/receiver" >"$tmp/url" &
pids=$!
read -r url <"$tmp/url"

SPOOL_URL=$url ./spool run --until-complete
holdfast --store "$SPOOL_STORE" ls --state failed
