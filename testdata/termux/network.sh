# The name servers and certificates come from the prefix.
export HOLDFAST_STORE='rediss://queue.test:6380?store=phone'
fails 4 holdfast init
has 'lookup queue.test' out

# Only the third server exists.
printf '%s\n' '# comment' 'nameserver 127.0.0.51' 'nameserver 127.0.0.52' 'nameserver 127.0.0.53 # ours' >"$PREFIX/etc/resolv.conf"
holdfast init >out 2>&1 && exit 1
has 'unknown authority' out

mkdir "$PREFIX/etc/tls"
cp cert.pem "$PREFIX/etc/tls/cert.pem"
holdfast init
holdfast enqueue q 1
test "$(holdfast work q --until-idle -- cat)" = 1

# A program gets the same by calling termux.Setup, and nothing without it.
TZ=Asia/Kolkata setup >out
has 'IST, connected' out
TZ=Asia/Kolkata setup skip >out
has 'UTC, not connected' out
