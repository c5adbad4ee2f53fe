# The commands that depend most on the kernel and the processor.
holdfast demo
holdfast init
holdfast enqueue q 1
holdfast work q --until-complete -- cat
holdfast collect
holdfast backup "$HOME/backup"
holdfast verify

export HOLDFAST_STORE="sqlite:$HOME/q.db"
holdfast init
holdfast enqueue q 2
test "$(holdfast work q --until-idle -- cat)" = 2
