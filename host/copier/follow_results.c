/* Applies the results of the copiers' tasks (host/copier/follow_state.h). */
#include "host/catalog/catalog.h"
#include "host/copier/follow_state.h"
#include "host/copier/sweeps.h"
#include "host/failover/term_proof.h"
#include "host/scheduler/scheduler.h"
#include "platform/check.h"

#define CHANGES_MS 60000u /* a change stays published so long, plus the lag */
/* A purge may end the time of the graph's copy. Its record stays so long, because it tells the standbys to erase their files. */
#define PURGE_NS (3600 * 1000 * MS)

/* A standby whose cursor precedes `since` checks every key, so forgetting a change is always safe. */
static void note_change(const host_server *host, const pf_id *key)
{
    host_follow *follow = host->follow;
    const uint64_t now_ms = (uint64_t)((pf_monotonic_ns() - host->began_ns) / MS);
    host_changes *changes = &follow->changes;
    size_t kept = 0;
    follow->last_change = now_ms > follow->last_change ? now_ms : follow->last_change + 1;
    for (size_t i = 0; i < changes->count; i++) {
        if (changes->count - i >= HOST_CHANGES_MAX ||
            changes->items[i].number + CHANGES_MS + host->config.backup.lag_ms < now_ms)
            changes->since.number = changes->items[i].number;
        else if (!pf_id_equal(&changes->items[i].key, key))
            changes->items[kept++] = changes->items[i];
    }
    changes->count = kept;
    if (PF_ARRAY_PUSH(changes, NULL, (host_changed_key){*key, follow->last_change}) != SLUICE_OK)
        changes->since.epoch = pf_id_new();
    follow->head.wanted = true;
}

void host_follow_publish(host_server *host, const pf_id *key)
{
    if (!is_on(host) || host->role != HOST_PRIMARY)
        return;
    note_change(host, key);
    host_followed *item = host_follow_need_item(host->follow, key);
    if (item) /* else the copy expires at its earlier time */
        item->tidy_ns = earlier(item->tidy_ns, pf_schedule_ns() + PURGE_NS);
}

static void take_view(host_server *host, const host_copy_result *result, const char *keys)
{
    host_follow *follow = host->follow;
    follow->connected = true;
    follow->doubted = false;
    follow->view = result->view;
    if (!pf_id_is_nil(&result->directory))
        follow->term_key = host_term_key(&result->directory, host->config.backup.destination);
    follow->checked_ns = follow->slots[HEAD_SLOT].began_ns;
    follow->quiet_polls = result->key_bytes > 0 ? 0 : follow->quiet_polls + (follow->quiet_polls < QUIET_POLLS);
    follow->relists |=
        result->listed && host->role == HOST_STANDBY; /* a promotion that lost may have fetched entries */
    if (result->listed)
        follow->list_ns = pf_id_is_nil(&result->view.cursor.epoch) && host->role == HOST_STANDBY
                              ? pf_schedule_ns() + HOST_RELIST_NS
                              : NEVER;
    for (size_t at = 0; at < result->key_bytes; at += PF_ID_TEXT) {
        pf_id key;
        if (!pf_id_parse(keys + at, &key) || pf_id_is_nil(&key))
            continue;
        host_followed *item = host_follow_need_item(follow, &key);
        if (item)
            host_follow_want(item, result->listed);
        else
            follow->list_ns = 0;
    }
    host->term = result->view.owner.term;
}

static void head_ended(host_server *host, const host_copy_result *result, const char *keys)
{
    host_follow *follow = host->follow;
    if (result->listed && host->role == HOST_PRIMARY) { /* the archive may be new */
        follow->listed_us = pf_wall_us();
        follow->complete = false;
        for (size_t i = 0; i < follow->items.count; i++) {
            follow->items.items[i]->home = HEAD_SLOT;
            follow->items.items[i]->fingerprint = 0;
            host_follow_want(follow->items.items[i], true);
        }
    }
    if (result->error.code == SLUICE_OK)
        take_view(host, result, keys);
    follow->head.wanted |= host->role == HOST_STANDBY;
    follow->head.tidy_ns = pf_schedule_at(follow->head.ended_ns) + HOST_OWNER_CHECK_NS;
    if (result->fenced) { /* even if that could not be stored */
        follow->doubted = true;
        host_follow_change_role(host, HOST_FENCED);
    }
    host_follow_refresh(host);
}

/* A fenced host reads the changes only to withdraw access (host/failover/withdraw.h). */
static void withdrawal_ended(host_follow *follow, const host_copy_result *result)
{
    follow->head.wanted = true;
    follow->relists |= result->relists || follow->head.failures == 1; /* a copier that dies reports nothing */
    follow->quiet_polls = result->key_bytes > 0 ? 0 : follow->quiet_polls + (follow->quiet_polls < QUIET_POLLS);
    if (result->error.code != SLUICE_OK)
        return;
    follow->view = result->view;
    if (result->listed) /* a record that was damaged may be repaired without a published change */
        follow->list_ns = pf_schedule_ns() + HOST_RELIST_NS;
}

static void key_ended(host_server *host, host_followed *item, const copier_slot *slot, const host_copy_result *result)
{
    host_follow *follow = host->follow;
    const bool failed = result->error.code != SLUICE_OK;
    host_graph *graph = item->number == slot->number ? item->graph : NULL;
    follow->relists |= result->relists || (failed && host->role == HOST_STANDBY);
    if (result->error.code == SLUICE_NOT_FOUND && !item->graph) /* it is lost, and has no removal to wait for */
        item->name = 0;
    if (host->role == HOST_FENCED) {
        if (graph && !failed)
            graph->copy.uncopied = result->uncopied;
        if (graph && !failed && result->uncopied > 0)
            host_log("error", "commits-not-copied", "graph=%u commits=%llu", graph->number,
                     (unsigned long long)result->uncopied);
        return;
    }
    if (graph) {
        host_graph_review_pending(host, graph);
        if (result->withdrew)
            host_copy_withdrew(host, graph, slot->changes);
        host_copy_ended(host, graph, slot->changes, slot->began_ns, failed ? &result->error : NULL);
    }
    if (result->error.code == SLUICE_FENCED) /* only the head can tell whether the host is */
        follow->head.began_ns = 0;
    if ((result->error.code == SLUICE_NOT_FOUND || result->repaired) && host->role == HOST_PRIMARY && item->fingerprint)
        follow->list_ns = 0; /* the copies of idle graphs may be lost too */
    /* A failed round may have taken effect, and a round that copied nothing may follow a backup. */
    if (host->role == HOST_PRIMARY && (failed || result->changed || !slot->checks))
        note_change(host, &item->key);
    if (failed)
        return;
    item->fingerprint = result->fingerprint;
    if (slot->removes && (!item->graph || host_graph_is_leaving(item->graph)))
        item->name = 0;
    if (slot->tidies)
        item->tidy_ns = NEVER;
    if (result->tidy_us) {
        const int64_t wait_us = earlier(result->tidy_us - pf_wall_us(), NEVER / 2000);
        item->tidy_ns =
            earlier(item->tidy_ns, pf_schedule_at(item->ended_ns) + (wait_us > 1000000 ? wait_us : 1000000) * 1000);
    }
}

/* After a task that has succeeded. Each write to the archive may have left an old version. */
static void request_sweeps(host_server *host, const host_followed *item, const copier_slot *slot,
                           const host_copy_result *result, const char *keys)
{
    const bool is_head = item == &host->follow->head, at_once = slot->tidies || result->condemned;
    if (is_head ? slot->was_wanted : result->condemned)
        host_sweeps_request(host, &(co_sweep){.key = HOST_SWEEP_HEAD}, NULL, 0, false);
    /* A tidying that is about to follow requests the sweep itself. */
    const bool tidies_soon = result->tidy_us && result->tidy_us - pf_wall_us() <=
                                                    co_tidy_interval_ms(host->config.backup.keep_seconds) * 1000;
    const co_sweep sweep = {.key = item->key, .garbage.marking = result->marking, .deletes_copy = result->condemned};
    if (!is_head && (at_once || (!tidies_soon && (result->changed || !slot->checks))))
        host_sweeps_request(host, &sweep, keys, result->key_bytes, at_once);
}

void host_follow_end_task(host_server *host, copier_slot *slot, const host_copy_result *result, const char *keys)
{
    host_followed *item = slot->item;
    const bool failed = result->error.code != SLUICE_OK;
    char key[PF_ID_TEXT] = "-";
    PF_ALWAYS(item->running);
    slot->item = NULL;
    item->running = false;
    if (slot->withdraws || slot->interrupted) { /* the next task reads the same record, and reports any failure */
        item->wanted = true;
        host->follow->relists |= result->relists;
        host->follow->pass_ns = pf_monotonic_ns();
        return;
    }
    item->wanted |= failed;
    item->code = result->error.code;
    memcpy(item->message, result->error.message, sizeof item->message);
    item->failures = failed ? item->failures + 1 : 0;
    item->ended_ns = host->follow->pass_ns = pf_monotonic_ns();
    host->changes++;
    if (item != &host->follow->head)
        pf_id_text(&item->key, key);
    if (failed)
        host->copy_error = result->error;
    if (item->failures == 1)
        host_log("error", "copy-failed", "key=%s code=%s message=\"%s\"", key, sluice_status_name(result->error.code),
                 result->error.message);
    if (!failed)
        request_sweeps(host, item, slot, result, keys);
    if (item == &host->follow->head && host->role == HOST_FENCED)
        withdrawal_ended(host->follow, result);
    else if (item == &host->follow->head)
        head_ended(host, result, keys);
    else
        key_ended(host, item, slot, result);
}

void host_follow_event(host_server *host, uint32_t number)
{
    copier_slot *slot = &host->follow->slots[number];
    host_copy_result result;
    const char *keys = NULL;
    if (host_copier_receive(host, &slot->copier, &result, &keys) && slot->item)
        host_follow_end_task(host, slot, &result, keys);
}
