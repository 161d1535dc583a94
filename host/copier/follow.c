/* Opens and closes the continuous copy, and answers the rest of the supervisor (host/copier/follow_state.h). */
#include "host/copier/follow_state.h"
#include "host/disk/entry.h"
#include "host/failover/failover.h"
#include "host/failover/term_proof.h"
#include "host/scheduler/scheduler.h"
#include "platform/check.h"
#include "platform/flush_ban.h"

#define CONTACT_MS 5000       /* a start waits so long for the archive */
#define ASKED_NS   (100 * MS) /* clients cause at most one check of host.json in this time */
#define PUBLISH_NS (200 * MS) /* for a primary to write host.json */

/* Stored at once, so that the flag holds even if the archive is unreachable. */
static sluice_status hold(const host_server *host, host_standing *standing, sluice_error *err)
{
    host_transfer transfer = {.config = host->config, .catalog = host->catalog};
    if (!host->promote_after_ms) /* else it resumes by itself */
        host_log("warn", "primary-held", "term=%llu hint=\"if no other host is the primary, run sluice host promote\"",
                 (unsigned long long)standing->owner.term);
    PF_TRY(host_lock_open(host->catalog, HOST_BACKUP_LOCK, &transfer.lock, err));
    const sluice_status status = host_standby_hold(&transfer, standing, true, err);
    (void)pf_close(transfer.lock, NULL); /* only locked */
    return status;
}

/* A failure must not keep the other graphs from being served. */
static void restore_fences(const host_server *host)
{
    sluice_error error = {0};
    if (pf_stat_path(host->catalog, HOST_BACKUP_LOCK, &(pf_stat){0}, NULL) == SLUICE_OK &&
        host_writers_fence(host->catalog, &host->config, host->role != HOST_PRIMARY, &error) != SLUICE_OK)
        host_log("error", "fences-not-set", "code=%s", sluice_status_name(error.code));
}

sluice_status host_follow_open(host_server *host, sluice_error *err)
{
    const bool standby = host->role == HOST_STANDBY;
    host_standing standing;
    if ((standby || host->config.backup.lag_ms) && (!host->catalog || !host->config.backup.destination)) {
        pf_fail(err, SLUICE_USAGE, "a standby or a continuous copy needs a directory and a backup");
        pf_hint(err, "set \"directory\" and \"backup\" in the configuration");
        return SLUICE_USAGE;
    }
    if (!host->catalog)
        return SLUICE_OK;
    PF_TRY(host_standing_read(host->catalog, &host->config, &standing, err));
    if (standby && standing.owner.term && standing.role == HOST_PRIMARY)
        PF_TRY(hold(host, &standing, err));
    PF_TRY(PF_NEW(host->follow, 1, err));
    host_follow *follow = host->follow;
    follow->owner = standing.owner;
    follow->doubted = standby;
    host_follow_reset(host);
    PF_TRY(host_follow_read_role(host, err));
    restore_fences(host);
    if (is_on(host) && host->role != HOST_FENCED)
        host_follow_try_start(host, &follow->head, pf_monotonic_ns());
    for (pf_deadline end = pf_deadline_in_ms(CONTACT_MS); follow->head.running && !pf_deadline_passed(end);) {
        const int channels[2] = {follow->slots[HEAD_SLOT].copier.channel, -1};
        (void)pf_await_input(channels, -1, HOST_TICK_MS, (bool[2]){0}); /* there is no socket to hang up */
        host_follow_event(host, HEAD_SLOT);
    }
    return SLUICE_OK;
}

sluice_status host_follow_rejoin(host_server *host, sluice_error *err)
{
    host_standing standing;
    PF_ALWAYS(host->role == HOST_FENCED && host->copying == 0);
    PF_TRY(host_standing_read(host->catalog, &host->config, &standing, err));
    if (standing.owner.term && standing.role == HOST_PRIMARY) { /* the copier could not store that it is fenced */
        const bool was_banned = pf_ban_flushes(false);
        const sluice_status status = hold(host, &standing, err);
        (void)pf_ban_flushes(was_banned);
        PF_TRY(status);
    }
    host->follow->owner = standing.owner;
    host->follow->doubted = true;
    host_follow_change_role(host, HOST_STANDBY);
    return SLUICE_OK;
}

void host_follow_check_owner(host_server *host)
{
    if (host->follow->head.running) /* it may be what has changed the owner */
        return;
    host->follow->head.wanted = true;
    host->follow->head.began_ns = 0;
}

void host_follow_abort_stalled(const host_server *host)
{
    for (const copier_slot *slot = host->follow->slots; slot < host->follow->slots + SLOTS; slot++)
        if (slot->item && slot->copier.child.pid != 0 && is_long_task(slot->began_ns, pf_monotonic_ns()))
            pf_child_kill(&slot->copier.child);
}

bool host_follow_is_connected(const host_server *host)
{
    return host->follow->connected && host->follow->head.failures == 0;
}

bool host_follow_lacks_store(const host_server *host)
{
    const host_followed *head = &host->follow->head;
    return head->failures > 0 || (head->running && is_long_task(head->began_ns, pf_monotonic_ns()));
}

void host_follow_post_term(const host_server *host, host_term_notice *notice)
{
    const host_follow *follow = host->follow;
    if (!is_on(host) || pf_sha256_equal(&follow->term_key, &(pf_sha256){0})) {
        notice->term = 0;
        return;
    }
    host_term_answer answer = {follow->view.owner.term, HOST_OWNER_IS_SENDER};
    if (host_visible_role(host) != HOST_PRIMARY)
        answer.owner = host_term_owner_tag(&follow->view.owner.id);
    host_term_post(notice, &follow->term_key, answer);
}

void host_follow_apply(host_server *host, const host_backup_config *old)
{
    const host_backup_config *config = &host->config.backup;
    host_follow *follow = host->follow;
    if (!follow || host->listener < 0)
        return;
    if (!config->destination || !old->destination || strcmp(config->destination, old->destination) != 0 ||
        !config->lag_ms != !old->lag_ms) {
        host_follow_reset(host);
        follow->doubted = host->role != HOST_PRIMARY; /* a reload promotes nobody */
    }
    host_follow_outdate_copiers(follow);
    follow->head.wanted = follow->relinks = true;
}

sluice_status host_follow_check_removed(const host_server *host, const char *name, sluice_error *err)
{
    const uint64_t hash = pf_xxh64_of(name, strlen(name));
    if (!is_on(host))
        return SLUICE_OK;
    bool pending = !host->follow->connected;
    for (size_t i = 0; i < host->follow->items.count; i++) {
        const host_followed *item = host->follow->items.items[i];
        pending |= item->name ? item->name == hash : item->ended_ns == 0 && item->number == 0;
    }
    if (!pending)
        return SLUICE_OK;
    pf_fail(err, SLUICE_IO, "no graph of this name is hosted here, but the host's copy may still have it");
    pf_details(err, "{\"copied\":false}");
    pf_hint(err, "repeat the request: it fails with NOT_FOUND once the copy has caught up");
    return SLUICE_IO;
}

const pf_id *host_follow_key(const host_graph *graph)
{
    return graph->copy.followed ? &graph->copy.followed->key : NULL;
}

void host_follow_recopy(host_graph *graph)
{
    host_followed *item = graph->copy.followed;
    item->home = HEAD_SLOT; /* so its copier opens the copy again */
    item->tidy_ns = pf_schedule_ns();
    host_follow_want(item, false);
    graph->copy.awaited = graph->copy.changes; /* a cleared copy must not wait for lag_seconds */
}

uint32_t host_follow_count_failures(const host_server *host)
{
    uint32_t count = 0;
    for (size_t i = 0; is_on(host) && host->role == HOST_STANDBY && i < host->follow->items.count; i++)
        count += host->follow->items.items[i]->failures > 0;
    return count;
}

void host_follow_put_failures(st_json *json, const host_server *host)
{
    if (!is_on(host) || host->role != HOST_STANDBY || !host->follow->loaded || !host->follow->connected)
        return;
    op_put_array(json, "unfetched");
    for (size_t i = 0; i < host->follow->items.count; i++) {
        const host_followed *item = host->follow->items.items[i];
        if (item->failures == 0)
            continue;
        sluice_error error = {0};
        pf_fail(&error, item->code, "%s", item->message);
        st_json_object(json);
        op_put_id(json, "entry", &item->key);
        op_put_error(json, &error);
        st_json_object_end(json);
    }
    st_json_array_end(json);
}

void host_follow_interrupt(host_server *host, const host_graph *graph)
{
    host_followed *item = graph->copy.followed;
    if (!item)
        return;
    /* item->home may be reset while the task runs, so the slot is found by its item. */
    for (copier_slot *slot = host->follow->slots; slot < host->follow->slots + SLOTS; slot++) {
        if (slot->item != item)
            continue;
        pf_child_kill(&slot->copier.child);
        slot->interrupted = slot->outdated = true;
    }
    item->wanted = true;
    item->failures = 0;
}

bool host_follow_request_takeover(host_server *host, host_graph *graph)
{
    if (host->role != HOST_PRIMARY || !is_on(host))
        return false;
    if (graph->copy.awaited <= graph->copy.copied) {
        host_copy_changed(graph);
        graph->copy.awaited = graph->copy.changes;
        host->follow->pass_ns = pf_monotonic_ns();
    }
    return true;
}

bool host_follow_allows_backup(const host_server *host)
{
    if (host->role != HOST_PRIMARY || !is_on(host))
        return host->role == HOST_PRIMARY;
    /* Only an operator may replace an archive that was lost before the start. */
    return host->follow->connected || (host->follow->head.ended_ns != 0 && host->backups.requested);
}

int64_t host_follow_behind_since(const host_server *host)
{
    return is_on(host) && host->role == HOST_STANDBY ? host->follow->behind_ns : NEVER;
}

bool host_follow_is_loading(const host_server *host)
{
    return is_on(host) && host->role == HOST_STANDBY && !host->follow->loaded;
}

host_head_check host_follow_last_check(const host_server *host)
{
    return is_on(host) ? (host_head_check){true, host->follow->checked_ns, host->follow->view.time_us}
                       : (host_head_check){0};
}

void host_follow_request_check(host_server *host)
{
    host_followed *head = &host->follow->head;
    if (head->running || head->failures > 0)
        return;
    const int64_t due_ns = head->ended_ns + ASKED_NS;
    if (!head->wanted || host->role == HOST_STANDBY)
        host->follow->pass_ns = earlier(host->follow->pass_ns, due_ns);
    head->wanted = true;
    if (host->role == HOST_STANDBY && pf_monotonic_ns() >= due_ns) /* a primary keeps its gap for promotions */
        head->began_ns = 0;
}

uint64_t host_follow_request_fetch(host_server *host, host_graph *graph)
{
    if (!graph->copy.followed)
        return 0;
    host_follow_want(graph->copy.followed, false);
    host->follow->pass_ns = pf_monotonic_ns();
    return graph->copy.changes;
}

bool host_follow_catch_up(host_server *host, host_graph *graph, int64_t since_ns)
{
    const host_follow *follow = host->follow;
    PF_ALWAYS(host->role == HOST_STANDBY);
    if (!is_on(host) || follow->head.failures > 0)
        return true;
    const host_followed *own = graph ? graph->copy.followed : NULL;
    if (own && !own->wanted && own->began_ns < since_ns)
        (void)host_follow_request_fetch(host, graph); /* the last loop awaits it */
    /* A primary acknowledges a change before it lists the key in host.json. */
    const int64_t published_ns = since_ns + earlier(lag_ns(host) / 3, 1000 * MS) + PUBLISH_NS;
    if (follow->checked_ns < published_ns) {
        host_follow_request_check(host);
        return false;
    }
    for (size_t i = 0; i < follow->items.count; i++) {
        const host_followed *item = follow->items.items[i];
        if ((item->wanted || item->running) && item->failures == 0 && item->ended_ns < published_ns)
            return false;
    }
    return !follow->relists;
}

bool host_follow_is_drained(const host_server *host)
{
    return !is_on(host) || host->role != HOST_PRIMARY || host->follow->drained;
}

void host_follow_close(host_server *host)
{
    if (is_on(host) && host->role == HOST_PRIMARY)
        for (const host_graph *graph = host->graphs; graph; graph = graph->next)
            if (graph->copy.followed && graph->copy.changes > graph->copy.copied)
                host_log("warn", "copy-behind", "graph=%u", graph->number);
    if (host->follow)
        host_follow_reset(host);
    free(host->follow);
    host->follow = NULL;
}
