/*
 * The price of an expansion whose hubs a run will remember (query/run/memo_hops.c).
 *
 * Each hub is listed a few times. After that, a row costs a lookup and the hops that its entry has kept. Without this
 * discount, a pattern would avoid a hub even by a scan for each row.
 */
#include "query/plan/match.h"

#include <math.h>

#define HUB_DEGREE  64
#define LOOKUP_COST 8
#define ENTRY_COST  16 /* for each relationship of a hub, with the listings before it has an entry */

static bool reads_only_hop(const qy_expr *e, const edge *hop)
{
    QY_EACH (arg, e->args)
        if (!reads_only_hop(*arg, hop))
            return false;
    return e->kind != QY_X_VARIABLE || e->slot == hop->self.slot || e->slot == hop->ends[0]->slot ||
           e->slot == hop->ends[1]->slot;
}

/* Is it a condition on the hop alone, or an equality between the hop and an earlier value? */
static bool narrows_entry(const matcher *m, const slot_set *bound, const edge *hop, const qy_expr *e)
{
    for (size_t side = 0; side < 2 && e->kind == QY_X_BINARY && e->variant == QY_EQUAL; side++) {
        slot_set needs = {0};
        qy_match_needs(m, &needs, e->args.items[!side]);
        if (includes(bound, &needs) && reads_only_hop(e->args.items[side], hop))
            return true;
    }
    return reads_only_hop(e, hop);
}

move qy_match_discount_hubs(const matcher *m, const slot_set *bound, move step)
{
    const double entry_work = LOOKUP_COST + ENTRY_COST * step.edge->self.count / fmax(m->p->rows, 1);
    if (!step.edge->met[step.side] || step.found < HUB_DEGREE || entry_work > step.work || m->p->writing)
        return step;
    const slot_set after = qy_match_after(m, *bound, &step);
    double share = 1;
    QY_EACH (c, m->conditions)
        if (!c->planned && includes(&after, &c->needs) && !includes(bound, &c->needs) &&
            !(c->expr->flags & (QY_HAS_RANDOM | QY_HAS_SUBQUERY)) && narrows_entry(m, bound, step.edge, c->expr))
            share *= c->share;
    step.work = fmin(step.work, entry_work + step.work * share);
    return step;
}
