/* Decides when each task of the continuous copy starts, and on which copier (host/copier/follow_state.h). */
#include "host/copier/follow_state.h"
#include "host/scheduler/scheduler.h"
#include "platform/check.h"

#define DRAIN_NS (30000 * MS) /* an exit waits so long for the archive */

/* The archive must not hold two live graphs of one name. */
static bool awaits_removal(const host_follow *follow, const host_followed *item)
{
    for (size_t i = 0; item->graph && !host_graph_is_leaving(item->graph) && i < follow->items.count; i++) {
        const host_followed *other = follow->items.items[i];
        if ((!other->graph || host_graph_is_leaving(other->graph)) && (other->running || is_behind(other)) &&
            (other->name ? other->name == item->name : other->ended_ns == 0))
            return true;
    }
    return false;
}

/* A takeover writes the entry of its graph, and the tasks of a replaced primary may write any entry. */
static bool yields_to_editor(const host_server *host, const host_followed *item)
{
    if (host->role != HOST_PRIMARY)
        return host->editors > 0;
    return item->graph && host_graph_is_pending(item->graph) && host_graph_has_editor(item->graph);
}

/* Such a graph has nothing to copy, so an exit leaves it to the next owner. */
static bool awaits_takeover(const host_followed *item)
{
    return item->graph && host_graph_is_pending(item->graph) && !host_graph_is_leaving(item->graph);
}

static int64_t due_at(const host_server *host, const host_followed *item)
{
    const bool is_head = item == &host->follow->head;
    if (item->running || yields_to_editor(host, item) || (item->graph && host_graph_is_changing(item->graph)))
        return NEVER;
    if (host->role == HOST_FENCED ? !is_head && (!item->wanted || !item->graph || item->graph->writing > 0)
                                  : !is_head && !host->follow->connected)
        return NEVER;
    if (host->draining && awaits_takeover(item) && !is_awaited(item))
        return NEVER;
    if (item->failures > 2 && awaits_takeover(item)) /* a retry may download much */
        return item->ended_ns + (100 * MS << earlier(item->failures, 6)) +
               earlier(4 * (item->ended_ns - item->began_ns), HOST_OWNER_CHECK_NS);
    if (item->failures > 0)
        return item->ended_ns + (100 * MS << earlier(item->failures, is_awaited(item) || is_head ? 3 : 6));
    if (!is_behind(item))
        return host->draining ? NEVER : pf_schedule_to_monotonic(item->tidy_ns);
    if (item->began_ns == 0 || is_awaited(item) ||
        (host->role == HOST_PRIMARY ? host->draining || (!is_head && !item->graph) : !is_head))
        return item->began_ns;
    if (!is_head) /* as late as the lag allows, if the round takes about as long as the last one */
        return item->began_ns + lag_ns(host) -
               earlier(item->ended_ns - item->began_ns + lag_ns(host) / 20, lag_ns(host) / 5);
    if (host->role != HOST_PRIMARY)
        return item->ended_ns + lag_ns(host) / (host->follow->quiet_polls < QUIET_POLLS ? 3 : 1);
    /* A promotion needs a gap for its own swap. But this task is also what stops a busy host that was taken over. */
    const int64_t gap_ns = 2 * (item->ended_ns - item->began_ns);
    return item->ended_ns + earlier(gap_ns > lag_ns(host) / 3 ? gap_ns : lag_ns(host) / 3, 1000 * MS);
}

/* With `spreads`, the one that has been idle for longest. */
static copier_slot *find_idle(host_follow *follow, size_t first, size_t end, bool spreads)
{
    copier_slot *found = NULL;
    for (copier_slot *slot = follow->slots + first; slot < follow->slots + end; slot++)
        if (!slot->item && (!found || (spreads && slot->began_ns < found->began_ns)))
            found = slot;
    return found;
}

static copier_slot *choose_slot(host_follow *follow, const host_followed *item, int64_t now) /* NULL: it waits */
{
    copier_slot *home = &follow->slots[item->home];
    const bool checks = is_check(item), has_home = item->home >= FIRST_REGULAR && item->home < FIRST_CHECKER;
    if (item == &follow->head || (has_home && !home->item))
        return home;
    if (has_home && !is_long_task(home->began_ns, now))
        return NULL;
    const size_t first = checks ? FIRST_CHECKER : FIRST_REGULAR, end = checks ? FIRST_SPARE : FIRST_CHECKER;
    copier_slot *idle = find_idle(follow, first, end, !checks);
    for (size_t i = first; !idle && i < end; i++)
        if (pf_schedule_between(follow->slots[i].began_ns, now) < (checks ? HOST_LONG_CHECK_NS : HOST_LONG_TASK_NS))
            return NULL;
    return idle ? idle : find_idle(follow, FIRST_SPARE, SLOTS, false);
}

/* An old primary with more tenants than copiers first withdraws access from each, so that no revocation waits for another
 * tenant's files. Keys that have had no task are due before all others. */
static bool withdraws_first(const host_server *host, const host_followed *item)
{
    return host->role == HOST_STANDBY && host->follow->owner.term > 0 && item->began_ns == 0 && item->graph &&
           item->graph->created && host->graph_count > FIRST_SPARE - FIRST_CHECKER;
}

void host_follow_try_start(host_server *host, host_followed *item, int64_t now)
{
    host_follow *follow = host->follow;
    copier_slot *slot = choose_slot(follow, item, now);
    if (!slot || (host->role == HOST_PRIMARY && !item->fingerprint && awaits_removal(follow, item)))
        return;
    PF_ALWAYS(!item->running && !slot->item);
    PF_ALWAYS(item == &follow->head || follow->connected || host->role == HOST_FENCED);
    const uint32_t number = (uint32_t)(slot - follow->slots);
    host_copy_task task = {.key = item->key,
                           .view = follow->view,
                           .lists = pf_schedule_at(now) >= follow->list_ns,
                           .reopens = number != item->home,
                           .retries = item->failures > 0,
                           .connected = follow->connected,
                           .claimed = follow->connected || follow->promoted,
                           .awaited = is_awaited(item),
                           .withdraws = withdraws_first(host, item),
                           .closes = number >= FIRST_CHECKER,
                           .tidies = pf_schedule_at(now) >= item->tidy_ns && !host->draining};
    if (number == HEAD_SLOT && host->role == HOST_PRIMARY) {
        task.view = (host_view){follow->owner, follow->changes.since, follow->complete ? follow->listed_us : 0};
        task.changes = follow->changes.count;
    }
    if (slot->outdated)
        host_copier_stop(host, &slot->copier);
    *slot = (copier_slot){.copier = slot->copier,
                          .item = item,
                          .began_ns = now,
                          .number = item->number,
                          .changes = item->graph ? item->graph->copy.changes : 0,
                          .checks = task.tidies ? !is_behind(item) : is_check(item),
                          .tidies = task.tidies,
                          .withdraws = task.withdraws,
                          .was_awaited = task.awaited,
                          .was_wanted = item->wanted,
                          .removes = !item->graph || host_graph_is_leaving(item->graph)};
    item->running = true;
    item->wanted = false;
    item->home = number;
    item->began_ns = now;
    host_copy_result failure = {0};
    if (host_copier_send(host, &slot->copier, number, &task, follow->changes.items, &failure.error) != SLUICE_OK)
        host_follow_end_task(host, slot, &failure, NULL);
}

static int by_due(const void *a, const void *b)
{
    const int64_t left = (*(host_followed *const *)a)->due_ns, right = (*(host_followed *const *)b)->due_ns;
    return (left > right) - (left < right);
}

/* A key that a client awaits overtakes the older ones, but only for every other task of a copier, so that none starves. */
static void start_due_keys(host_server *host, int64_t now)
{
    host_follow *follow = host->follow;
    PF_ARRAY_SORT(&follow->due, by_due);
    for (size_t i = 0; i < follow->due.count; i++) {
        host_followed *item = follow->due.items[i];
        const copier_slot *slot = is_awaited(item) ? choose_slot(follow, item, now) : NULL;
        if (slot && !slot->was_awaited)
            host_follow_try_start(host, item, now);
    }
    for (size_t i = 0; i < follow->due.count; i++)
        if (due_at(host, follow->due.items[i]) <= now)
            host_follow_try_start(host, follow->due.items[i], now);
}

/* Starts what is due, and forgets the keys that need nothing more. */
static void pass(host_server *host, int64_t now)
{
    host_follow *follow = host->follow;
    bool failing = follow->head.failures > 0, busy = follow->head.wanted || follow->head.running;
    bool behind = failing || !follow->connected || follow->relists ||
                  (follow->head.running && is_long_task(follow->head.began_ns, now));
    bool completes = follow->listed_us && !follow->complete;
    bool loaded = follow->connected ? !follow->relists : follow->head.failures > 0 && host->graph_count > 0;
    size_t kept = 0;
    follow->pass_ns = now + earlier(lag_ns(host) / 10, HOST_TICK_MS * MS);
    follow->due.count = 0;
    for (size_t i = 0; i < follow->items.count; i++) {
        host_followed *item = follow->items.items[i];
        if (!item->graph && !item->running && !item->wanted && item->tidy_ns == NEVER) {
            free(item);
            continue;
        }
        follow->items.items[kept++] = item;
        completes &= !item->graph || item->fingerprint;
        behind |= !item->graph && (item->running || item->wanted);
        loaded &= !follow->connected || item->ended_ns != 0 || !(item->running || item->wanted);
        failing |= item->failures > 0;
        /* A revocation is stored before the files are fetched, and must not wait for them. */
        follow->relists |= host->role == HOST_STANDBY && item->graph && item->running &&
                           is_long_task(item->began_ns, now) && now - follow->relist_ns > 2 * HOST_LONG_TASK_NS;
        if (!awaits_takeover(item))
            busy |= (item->running || is_behind(item)) && (item->failures < 2 || item->ended_ns < follow->drain_ns);
        item->due_ns = due_at(host, item);
        if (item->due_ns <= now)
            follow->due.items[follow->due.count++] = item;
        else
            follow->pass_ns = earlier(follow->pass_ns, item->due_ns);
    }
    follow->items.count = kept;
    follow->behind_ns = behind ? earlier(follow->behind_ns, now) : NEVER;
    follow->loaded |= loaded;
    if (completes)
        busy = follow->complete = follow->head.wanted = true;
    if (!failing)
        pf_error_clear(&host->copy_error);
    follow->drained = follow->drain_ns && (!busy || now - follow->drain_ns > DRAIN_NS ||
                                           (follow->head.failures > 1 && follow->head.ended_ns > follow->drain_ns));
    start_due_keys(host, now);
    if (due_at(host, &follow->head) <= now)
        host_follow_try_start(host, &follow->head, now);
    for (size_t i = FIRST_REGULAR; i < SLOTS; i++)
        if (!follow->slots[i].item && pf_schedule_between(follow->slots[i].began_ns, now) >
                                          (i < FIRST_CHECKER ? HOST_COPIER_IDLE_NS : HOST_COPIER_IDLE_NS / 10))
            host_copier_stop(host, &follow->slots[i].copier);
}

void host_follow_turn(host_server *host)
{
    host_follow *follow = host->follow;
    if (!is_on(host))
        return;
    const int64_t now = pf_monotonic_ns();
    if (follow->relists && now >= follow->relist_ns)
        host_follow_relist(host);
    if (follow->relinks || follow->graphs_ever != host->graphs_ever || follow->graph_count != host->graph_count)
        host_follow_link_graphs(host, now);
    const bool is_last = host->draining && !follow->drain_ns && !host->edits && !host_runners_left(host);
    if (is_last)
        follow->drain_ns = follow->pass_ns = now;
    if (host->role == HOST_PRIMARY && (is_last || (now >= follow->poll_ns && !follow->drain_ns)))
        host_follow_poll_fingerprints(host, now, is_last ? NEVER : now + 2 * MS);
    if (now >= follow->pass_ns)
        pass(host, now);
    for (host_graph *graph = host->active; host->copying > 0 && graph; graph = graph->active_next) {
        host_followed *item = graph->copy.followed;
        if (item && is_awaited(item) && due_at(host, item) <= now)
            host_follow_try_start(host, item, now);
    }
}

bool host_follow_is_busy(const host_server *host)
{
    const int64_t now = pf_monotonic_ns();
    if (!is_on(host))
        return false;
    const host_follow *follow = host->follow;
    for (size_t i = 0; i < follow->items.count; i++)
        if (follow->items.items[i]->running || due_at(host, follow->items.items[i]) <= now)
            return true;
    return follow->relists || follow->head.running || due_at(host, &follow->head) <= now;
}

int64_t host_follow_due(const host_server *host)
{
    return is_on(host) ? host->follow->pass_ns : NEVER;
}
