# The assignors of consumer groups; part of the core library.
target_sources(core PRIVATE
    assign_classes.c
    assign_order.c
    assign_plan.c
    assign_pool.c
    assign_ranges.c
    assign_sort.c
    assignor.c
    range.c
    range_aligned.c
    tournament.c
    uniform.c
    uniform_balance.c
    uniform_distribute.c
    uniform_exchange.c
    uniform_fresh.c
    uniform_keep.c
    uniform_release.c
    uniform_spread.c
    weighted.c
    weighted_moves.c
    weighted_receivers.c)
