# Interpreters are found under the prefix.
holdfast init
script inner '#!/bin/sh' 'echo ran'
for line in '#!/usr/bin/env sh' '#!/bin/sh' '#! /usr/bin/sh -eu' '#!/bin/bash' "#!$PREFIX/bin/sh" "#!$HOME/inner" '# none'; do
	script job "$line" 'echo ran'
	holdfast enqueue q 1
	test "$(holdfast work q --until-idle -- ./job)" = ran
done
# env finds a script, and a scheduler may set no PATH.
cp inner "$PREFIX/bin/language"
script job '#!/usr/bin/env language'
holdfast enqueue q 1
test "$(env -i bin/holdfast --store store work q --until-idle -- ./job)" = ran
rm "$PREFIX/bin/language"

holdfast enqueue q 1
test "$(holdfast work q --until-idle -- /bin/sh -c 'echo "$0" "$@"' a 'b c')" = 'a b c'

# A missing one is named, and costs no attempt.
holdfast enqueue q 1 --id waiting
script job '#!/usr/bin/python3'
fails 2 holdfast work q -- ./job
has "$PREFIX/bin/python3" out
script job '#!/usr/bin/env python3'
fails 2 holdfast work q -- ./job
has 'python3: not found' out
test "$(holdfast work q --until-idle -- sh -c 'echo $HOLDFAST_ATTEMPT')" = 1

# Steps get a private socket under the prefix, even without TMPDIR.
holdfast enqueue q 1
script job '#!/bin/sh' 'holdfast step one -- echo "$HOLDFAST_STEPS"'
env -u TMPDIR holdfast work q --until-idle --max-failures 1 -- ./job >out
has ":$PREFIX/tmp/.holdfast-socket-" out
