# Times are labelled, and are in the zone of TZ or else of the phone.
holdfast init
holdfast enqueue q 1 --at 2040-01-01T02:30:00Z
holdfast ls q >out
has '02:30:00 UTC' out
TZ=Asia/Kolkata holdfast ls q >out
has '08:00:00 IST' out

script /system/bin/getprop '#!/system/bin/sh' 'test "$1" = persist.sys.timezone && echo Asia/Tokyo'
holdfast ls q >out
has '11:30:00 JST' out
TZ=:Asia/Kolkata holdfast ls q >out
has '08:00:00 IST' out
TZ=Nowhere/Town holdfast ls q >out 2>&1
has 'unknown time zone Nowhere/Town' out
has '02:30:00 UTC' out
