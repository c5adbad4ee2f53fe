# Started through the system linker, as by Termux from the Play Store. Android's
# linker leaves the program's path among the arguments and glibc's does not, so
# the path is given twice. Without its x bit, as under Android's policy, a file
# cannot be executed directly.
chmod -x bin/holdfast bin/setup
linked() {
	program=$HOME/bin/$1
	shift
	/system/bin/linker64 "$program" "$program" "$@"
}
linked holdfast init
linked holdfast enqueue q 1
script job '#!/bin/sh' cat
test "$(linked holdfast work q --until-idle --max-failures 1 -- ./job)" = 1
linked holdfast demo
linked setup a b >out
has 'arguments: [a b]' out

# A command that Android refuses to execute is started through the linker too.
# Here, an ordinary user is refused a file that only others may execute.
linked holdfast enqueue q 2
chmod 601 bin/setup
$PREFIX/bin/setpriv --bounding-set -all --inh-caps -all /system/bin/linker64 "$HOME/bin/holdfast" work q --until-idle --max-failures 1 -- "$HOME/bin/setup" c >out
has 'arguments: [c]' out

# A supervisor that cannot start costs the message nothing.
linked holdfast enqueue q 3
linked holdfast enqueue q 4
fails 4 linked holdfast work q --until-idle --max-failures 1 -- mv bin/holdfast bin/moved
has 'supervisor process ended before' out
test "$(linked moved work q --until-idle --max-failures 1 -- cat)" = 4
