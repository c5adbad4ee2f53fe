#!/data/data/com.termux/files/usr/bin/sh
# A Termux:Boot script that starts a worker and restarts it when it exits.
set -eu
export HOLDFAST_DIR="$HOME/queue"

# Keep running while the screen is off.
termux-wake-lock

# If you use termux-services, replace the rest of this file with:
#   . "$PREFIX/etc/profile.d/start-services.sh"
log="$HOME/holdfast-mail.log"
while :; do
	code=0
	"$HOME/bin/holdfast" work mail --recover --collect-every 1h --label termux -- "$HOME/bin/on-mail" >>"$log" 2>&1 || code=$?
	case $code in
	2 | 3) # a usage error, or the store needs attention; restarting would not help
		if command -v termux-notification >/dev/null; then
			termux-notification --title 'Holdfast stopped' --content "exit code $code: see $log"
		fi
		exit "$code"
		;;
	esac
	sleep 10
done
