#!/bin/bash
# Measures the bytes that the holdfast command and the file engine write to a
# block device. docs/guides/termux.md has results. Needs Linux, root and curl.
#
#   bench/wear.sh HOLDFAST [ext4|f2fs]
#
# The store, the log and the temporary directory share a new filesystem on a loop
# device, as they share /data on a phone. Payloads have 512 bytes, and jobs write
# nothing themselves. ROUNDS (default 50) sets the repetitions of most rows.
set -euo pipefail
shopt -s inherit_errexit

holdfast=$(realpath "${1:?usage: wear.sh HOLDFAST [ext4|f2fs]}")
filesystem=${2:-ext4}
rounds=${ROUNDS:-50}
batch=100
steps=10
payload=\"$(printf '%0510d' 0)\"

scratch=$(mktemp -d)
home=$scratch/home
device=
worker=
clean() {
	if [ -n "$worker" ]; then stop_worker || true; fi
	if mountpoint -q "$home"; then umount "$home"; fi
	if [ -n "$device" ]; then losetup --detach "$device"; fi
	rm -r "$scratch"
}
trap clean EXIT

truncate --size 1G "$scratch/image"
device=$(losetup --find --show "$scratch/image")
case $filesystem in
# Lazy initialization would write inode tables during the measurement.
ext4) mkfs.ext4 -q -b 4096 -E lazy_itable_init=0,lazy_journal_init=0 -O has_journal "$device" ;;
*) "mkfs.$filesystem" -q "$device" ;;
esac
mkdir "$home"
mount -t "$filesystem" -o noatime "$device" "$home"
export HOLDFAST_STORE=$home/queue TMPDIR=$home/tmp
mkdir "$TMPDIR"

# settle writes out what the kernel would write during a pause of some minutes.
settle() { sync --file-system "$home"; }

# written prints the device's written bytes. Field 7 counts 512-byte sectors.
written() {
	local fields
	settle
	read -ra fields <"/sys/block/${device#/dev/}/stat"
	echo $((fields[6] * 512))
}

# repeat N COMMAND runs the command N times, and settles after each.
repeat() {
	local i
	for ((i = 0; i < $1; i++)); do
		"${@:2}"
		settle
	done
}

# measure N COMMAND sets bytes to the mean of N runs, less the background.
background=0
measure() {
	local before after
	before=$(written)
	repeat "$@"
	after=$(written)
	bytes=$(((after - before) / $1 - background))
}

row() { printf '| %s | %d.%d |\n' "$1" $(($2 / 1024)) $(($2 % 1024 * 10 / 1024)); }

# wake URL COMMAND is the guide's drain script. Each wake collects, so a message's
# cost includes deleting its files.
collect=(--collect-every 1h)
wake() {
	curl --silent --show-error --head --max-time 20 "$1" >/dev/null || return 0
	"$holdfast" work notes --until-idle --budget 8m "${collect[@]}" -- "${@:2}"
} 2>>"$home/drain.log"

online=file:///dev/null
offline=http://127.0.0.1:1
sent=0

send() {
	"$holdfast" enqueue notes "$payload" >/dev/null
	sent=$((sent + 1))
	settle
}

send_batch() {
	repeat_payload | "$holdfast" enqueue notes --ndjson >/dev/null
	sent=$((sent + batch))
	settle
}

repeat_payload() {
	local i
	for ((i = 0; i < batch; i++)); do echo "$payload"; done
}

one_message() {
	send
	wake $online "$@"
}

one_batch() {
	send_batch
	wake $online true
}

without_pauses() {
	local i
	for ((i = 0; i < rounds; i++)); do
		"$holdfast" enqueue notes "$payload" >/dev/null
		"$holdfast" work notes --until-idle -- true 2>/dev/null
	done
	sent=$((sent + rounds))
}

to_worker() {
	"$1"
	"$holdfast" wait notes --timeout 2m >/dev/null
}

stop_worker() {
	local pid=$worker
	worker=
	kill "$pid"
	wait "$pid"
}

"$holdfast" init >/dev/null
one_message true
echo "Linux $(uname -r), $filesystem, $(findmnt --noheadings --output OPTIONS "$home")"
printf '\n| | KiB written |\n| --- | ---: |\n'

measure 5 sleep 1
row "Background, subtracted from each repetition below" $bytes
background=$bytes

measure "$rounds" one_message true
row "Message, with its own enqueue and its own wake" $bytes
without_steps=$bytes

measure 1 without_pauses
row "The same without pauses, log or collection" $((bytes / rounds))

measure "$rounds" send
row "Enqueue of one message" $bytes

measure 3 send_batch
row "Enqueue of a batch of $batch" $bytes
wake $online true

measure 3 one_batch
row "Message in a batch of $batch, worked by one wake" $((bytes / batch))

measure 10 one_message \
	sh -ec "for i in \$(seq $steps); do \"\$0\" step \"step \$i\" -- echo done; done >/dev/null" "$holdfast"
row "Step, in a job of $steps" $(((bytes - without_steps) / steps))

measure "$rounds" wake $online true
row "Idle wake" $bytes

measure "$rounds" wake $offline true
row "Offline wake" $bytes

collect=()
measure "$rounds" wake $online true
row "Idle wake without --collect-every" $bytes

"$holdfast" work notes -- true 2>>"$home/drain.log" &
worker=$!
to_worker send

measure "$rounds" to_worker send
row "Message, with its own enqueue and a permanent worker" $bytes

measure 3 to_worker send_batch
row "Message in a batch of $batch, worked by a permanent worker" $((bytes / batch))

measure 5 sleep 1
row "Second of an idle permanent worker" $bytes
stop_worker

# A wake exits with 0 even if its jobs fail, which would falsify the figures.
status=$("$holdfast" status --json)
if ! grep -Eq "\"completed\": ?$sent\b" <<<"$status"; then
	echo "sent $sent messages, but not all completed: $status" >&2
	exit 1
fi
