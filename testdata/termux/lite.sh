# The lite build has the file engine, and says how to get the others.
holdfast-lite init
holdfast-lite enqueue q 1
test "$(holdfast-lite work q --until-idle -- cat)" = 1
for url in sqlite:q.db redis://127.0.0.1:1; do
	for command in init status "copy --all-stopped --from $HOLDFAST_STORE --to $url"; do
		HOLDFAST_STORE=$url fails 5 holdfast-lite $command
		has 'without -tags holdfast_lite' out
	done
done
test ! -e q.db
holdfast-lite version >out
has holdfast_lite out
