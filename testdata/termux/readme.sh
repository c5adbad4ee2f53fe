# The README's program is killed, and then sends the rest.
wait_for() { until grep -q "$1" log; do sleep 0.1; done; }
export HOLDFAST_DIR="$HOLDFAST_STORE"
: >log
quickstart ann bob eve 2>>log &
wait_for 'mail to ann'
kill -KILL $!
wait $! || true
quickstart 2>>log &
holdfast wait mail
kill $!
wait $!
has 'mail to bob' log
has 'mail to eve' log
