# The spool example. The receiver drops the first two requests.
export SPOOL_STORE="$HOLDFAST_STORE" SPOOL_URL="$RECEIVER"
echo one >"Ann's photo.jpg"
: >empty
sh spool add "Ann's photo.jpg" empty
sh spool run --until-complete --max-delay 1s
holdfast ls --state failed >out
has 'HTTP 400' out
lacks Ann out
