# A scheduled run ends although work is due later and the phone is offline.
holdfast init
holdfast enqueue q '"tomorrow"' --at 2040-01-01T00:00:00Z
holdfast enqueue q '"now"' --id now
holdfast work q --until-idle --max-failures 1 -- sh -c 'exit 75' 2>out
has '2 pending, 0 failed' out
holdfast run-now q now
test "$(holdfast work q --until-idle --budget 5m --collect-every 1h -- cat 2>out)" = '"now"'
has 'next work is due at 2040-01-01 00:00:00 UTC' out
