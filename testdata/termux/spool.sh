# The spool example. The receiver drops the first two uploads.
export SPOOL_STORE="$HOLDFAST_STORE" SPOOL_URL="$RECEIVER"
echo one >"Ann's photo.jpg"
: >empty
sh spool add "Ann's photo.jpg" empty
sh spool run --until-complete
holdfast ls --state failed >out
has 'HTTP 400' out
lacks Ann out
