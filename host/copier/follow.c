/*
 * Schedules the tasks of the continuous copy (host/copier/follow.h) on copiers (host/copier/copier.h).
 *
 * An item is a key of the archive, with its graph while that is hosted. The head is the item for host.json.
 *
 *   - An item has at most one task at a time, and no other item has one until the head's first has succeeded.
 *   - All copiers have exited before the role changes.
 *   - A key returns to the copier that has it open, unless a long task occupies that. Checks of graphs that are probably
 *     unchanged have copiers of their own.
 *   - The scheduler counts the host's own writes. Those of direct writers show in fingerprints, which are polled.
 *   - No task deletes objects or versions. It leaves them to a sweep (host/copier/sweeps.h), for which no item waits.
 */
#include "host/copier/follow.h"
#include "host/catalog/catalog.h"
#include "host/copier/census.h"
#include "host/copier/copier.h"
#include "host/copier/sweeps.h"
#include "host/disk/entry.h"
#include "host/failover/failover.h"
#include "host/scheduler/scheduler.h"
#include "platform/check.h"
#include "platform/s3/s3.h"

#define MS          INT64_C(1000000)
#define NEVER       INT64_MAX
#define CONTACT_MS  5000           /* a start waits so long for the archive */
#define DRAIN_NS    (30000 * MS)   /* and an exit */
#define LONG_NS     (500 * MS)     /* no other key waits for a task that has run so long */
#define SURVEY_NS   (3600000 * MS) /* after a start, each copy is tidied once within this time */
#define RELIST_NS   (600000 * MS)  /* between full checks of an archive that publishes no changes */
#define OWNER_NS    (60000 * MS)   /* an idle primary checks so often that it is still the owner */
#define IDLE_NS     (90000 * MS)   /* then a copier exits */
#define QUIET_POLLS 30u            /* after so many without a change, a standby polls only once per lag */
#define POLL_SHARE  40             /* fingerprints take at most 1/40 of the supervisor's time */
#define ASKED_NS    (100 * MS)     /* clients cause at most one check of host.json in this time */
#define CHANGES_MS  60000u         /* a change stays published so long, plus the lag */

enum { HEAD_SLOT, FIRST_REGULAR, FIRST_CHECKER = FIRST_REGULAR + 8, FIRST_SPARE = FIRST_CHECKER + 8, SLOTS = 32 };

typedef struct host_followed {
    pf_id key;
    host_graph *graph;    /* or NULL */
    uint32_t number;      /* of that graph; 0: none */
    uint64_t name;        /* a hash of its last name; 0: unknown, or its removal is copied */
    uint64_t fingerprint; /* 0: not copied yet */
    uint64_t routine;     /* up to this count, its graph's changes are only checks */
    bool wanted;          /* it needs a task, whatever its graph counts */
    bool running;
    unsigned failures;  /* in a row */
    sluice_status code; /* of the last failure, */
    char message[sizeof((sluice_error *)0)->message];
    uint32_t home; /* the slot of its last task */
    int64_t began_ns, ended_ns, tidy_ns, due_ns;
} host_followed;

typedef struct copier_slot {
    host_copier copier;
    host_followed *item; /* NULL: idle */
    int64_t began_ns;
    uint32_t number;  /* of the item's graph when the task began, */
    uint64_t changes; /* and its changes */
    bool checks, tidies, removes, was_wanted;
    bool outdated; /* it has an old configuration */
} copier_slot;

typedef struct host_follow {
    PF_ARRAY(host_followed *) items; /* ordered by key */
    PF_ARRAY(host_followed *) due;   /* has room for all items */
    host_followed head;
    copier_slot slots[SLOTS];
    host_view view;
    bool connected;    /* the head has succeeded in this role */
    bool promoted;     /* so its term is new, and needs no claim */
    bool loaded;       /* see host_follow_is_loading */
    int64_t listed_us; /* on a primary: when every key was last wanted, */
    bool complete;     /* and whether each graph has been copied since */
    host_changes changes;
    int64_t checked_ns; /* see host_head_check */
    uint64_t last_change;
    host_owner owner;                  /* of term.json */
    bool doubted;                      /* that this owner is the primary, though term.json may say so */
    uint32_t graphs_ever, graph_count; /* when items were last linked to graphs */
    bool relinks, relists, drained;
    unsigned quiet_polls; /* of a standby, in a row */
    size_t polled;        /* the next item */
    int64_t pass_ns, poll_ns, relist_ns, list_ns, drain_ns;
    int64_t behind_ns; /* see host_follow_behind_since */
} host_follow;

static int64_t earlier(int64_t one, int64_t other)
{
    return one < other ? one : other;
}

static int64_t lag_ns(const host_server *host)
{
    return host->config.backup.lag_ms ? (int64_t)host->config.backup.lag_ms * MS : 1000 * MS;
}

static bool is_on(const host_server *host)
{
    return host->follow && host->config.backup.destination &&
           (host->config.backup.lag_ms || host->role != HOST_PRIMARY);
}

/* ---- items ---- */

static int by_key(const void *key, const void *item)
{
    return memcmp(key, &(*(host_followed *const *)item)->key, sizeof(pf_id));
}

static host_followed *need_item(host_follow *follow, const pf_id *key) /* NULL: no memory */
{
    const size_t at = PF_ARRAY_LOWER_BOUND(&follow->items, key, by_key);
    if (at < follow->items.count && pf_id_equal(&follow->items.items[at]->key, key))
        return follow->items.items[at];
    follow->due.count = 0;
    if (PF_ARRAY_RESERVE(&follow->items, 1, NULL) != SLUICE_OK ||
        PF_ARRAY_RESERVE(&follow->due, follow->items.count + 1, NULL) != SLUICE_OK)
        return NULL;
    host_followed *item = malloc(sizeof *item);
    if (!item)
        return NULL;
    *item = (host_followed){.key = *key, .tidy_ns = NEVER};
    for (size_t i = follow->items.count++; i > at; i--)
        follow->items.items[i] = follow->items.items[i - 1];
    return follow->items.items[at] = item;
}

static bool is_behind(const host_followed *item)
{
    return item->wanted || (item->graph && item->graph->copy.changes > item->graph->copy.copied);
}

static bool is_awaited(const host_followed *item)
{
    return item->graph && item->graph->copy.awaited > item->graph->copy.copied;
}

static bool is_check(const host_followed *item)
{
    return !item->graph || !is_behind(item) || (item->graph->copy.changes <= item->routine && !is_awaited(item));
}

static void want(host_followed *item, bool checks)
{
    checks &= is_check(item);
    item->wanted = true;
    if (item->graph)
        host_copy_changed(item->graph);
    if (item->graph && checks)
        item->routine = item->graph->copy.changes;
}

static void outdate_copiers(host_follow *follow)
{
    for (size_t i = 0; i < SLOTS; i++)
        follow->slots[i].outdated = true;
}

static void link_graph(host_server *host, host_graph *graph)
{
    pf_id key = {0};
    if (!graph->created)
        key = host_listed_key(graph->config.name);
    graph->copy.followed = NULL;
    if (pf_is_s3_url(graph->config.path) || (graph->created && !pf_id_parse(host_catalog_id(graph), &key)))
        return;
    host_followed *item = need_item(host->follow, &key);
    host->follow->relinks |= !item;
    if (!item || item->graph) /* a graph that is leaving still has the name */
        return;
    graph->copy.followed = item;
    item->graph = graph;
    if (!graph->leaving)
        item->name = pf_xxh64_of(graph->config.name, strlen(graph->config.name));
}

static void link_graphs(host_server *host, int64_t now)
{
    host_follow *follow = host->follow;
    const bool reloaded = follow->relinks; /* entries may have been edited */
    follow->relinks = false;
    follow->graphs_ever = host->graphs_ever;
    follow->graph_count = host->graph_count;
    follow->pass_ns = now;
    for (size_t i = 0; i < follow->items.count; i++)
        follow->items.items[i]->graph = NULL;
    for (host_graph *graph = host->graphs; graph; graph = graph->next)
        link_graph(host, graph);
    for (size_t i = 0; i < follow->items.count; i++) {
        host_followed *item = follow->items.items[i];
        const uint32_t number = item->graph ? item->graph->number : 0;
        if (number != item->number && host->role == HOST_PRIMARY) /* a removal need not wait for a retry */
            item->failures = 0;
        if (number != item->number)
            item->routine = 0;
        if (number != item->number && item->graph && !item->graph->created) /* they may know its predecessor's path */
            outdate_copiers(follow);
        if (number != item->number && number && reloaded && host->role != HOST_FENCED)
            item->tidy_ns = earlier(item->tidy_ns, now + SURVEY_NS / 288 * (32 + item->key.bytes[15]));
        if ((number != item->number || reloaded) && (host->role == HOST_PRIMARY || (number && reloaded)))
            want(item, true);
        item->number = number;
    }
}

static void poll_fingerprints(host_server *host, int64_t now, int64_t until_ns)
{
    host_follow *follow = host->follow;
    for (size_t n = 0; n < follow->items.count && pf_monotonic_ns() < until_ns; n++) {
        host_followed *item = follow->items.items[follow->polled++ % follow->items.count];
        if (item->graph && !item->running && !is_behind(item) &&
            host_fingerprint(item->graph->config.path) != item->fingerprint)
            want(item, false);
    }
    const int64_t pause_ns = (pf_monotonic_ns() - now) * POLL_SHARE, least_ns = earlier(lag_ns(host) / 5, 1000 * MS);
    follow->poll_ns =
        now + (pause_ns > least_ns || pf_monotonic_ns() >= until_ns ? earlier(pause_ns, 1000 * MS) : least_ns);
}

/* ---- the role ---- */

static void reset(host_server *host)
{
    host_follow *follow = host->follow;
    host_sweeps_stop(host);
    for (size_t i = 0; i < SLOTS; i++)
        host_copier_stop(host, &follow->slots[i].copier);
    for (size_t i = 0; i < follow->items.count; i++)
        free(follow->items.items[i]);
    for (host_graph *graph = host->graphs; graph; graph = graph->next) {
        graph->copy.followed = NULL;
        graph->copy.uncopied = 0;
    }
    free(follow->items.items);
    free(follow->due.items);
    free(follow->changes.items);
    *follow = (host_follow){.head = {.wanted = true, .tidy_ns = NEVER},
                            .changes.since.epoch = pf_id_new(),
                            .owner = follow->owner,
                            .doubted = follow->doubted,
                            .behind_ns = pf_monotonic_ns(),
                            .relinks = true};
    pf_error_clear(&host->copy_error);
}

/* Hosts what copiers or a promotion have put into the directory. */
static void relist(host_server *host)
{
    pf_buffer text = {0};
    for (host_graph *graph = host->graphs; graph; graph = graph->next) {
        if (!graph->created || graph->change)
            continue;
        graph->listed = false;
        text.length = 0;
        if (host_entry_read(host->catalog, host_catalog_id(graph), HOST_ENTRY_MAX, &text, NULL) == SLUICE_NOT_FOUND)
            host_graph_set_leaving(host, graph, true);
    }
    pf_buffer_free(&text);
    host_graphs_check(host);
    host_catalog_read(host);
    for (host_graph *graph = host->graphs; graph; graph = graph->next)
        if (!graph->created && !graph->ready && !graph->leaving && !pf_folder_is_missing(graph->config.path))
            host_graph_open(host, graph);
    host_access_revoke(host);
    host_census_request(host);
    host_status_forget(host);
    host->follow->relists = false;
    host->follow->relist_ns = pf_monotonic_ns() + host->graph_count * MS;
}

static void change_role(host_server *host, host_server_role role)
{
    if (role == host->role)
        return;
    reset(host);
    for (size_t i = 0; i < SLOTS; i++)
        PF_ALWAYS(host->follow->slots[i].copier.child.pid == 0);
    PF_ALWAYS(!host->sweeps);
    host_set_role(host, role);
    host->follow->promoted = role == HOST_PRIMARY && host->listener >= 0;
    if (host->follow->promoted)
        host_graphs_suspend_pending(host);
    if (host->follow->promoted)
        relist(host);
}

static sluice_status read_role(host_server *host, sluice_error *err)
{
    host_follow *follow = host->follow;
    host_standing standing;
    PF_TRY(host_standing_read(host->catalog, &host->config, &standing, err));
    PF_TRY(host_catalog_require(host, err)); /* a lost directory has lost its role too */
    follow->doubted &= pf_id_equal(&standing.owner.id, &follow->owner.id) &&
                       (host->role == HOST_FENCED || standing.owner.term == follow->owner.term);
    follow->owner = standing.owner;
    if (standing.role != HOST_STANDBY)
        host->term = standing.owner.term;
    /* Only a promotion makes a running host the primary, and that stores an owner. */
    if (standing.role == HOST_STANDBY || (!follow->doubted && (standing.role == HOST_FENCED || standing.owner.term))) {
        follow->doubted = false;
        change_role(host, standing.role);
    }
    return SLUICE_OK;
}

void host_follow_refresh(host_server *host)
{
    sluice_error error = {0};
    if (host->follow && read_role(host, &error) != SLUICE_OK && error.code != SLUICE_NOT_FOUND)
        host_log("error", "role-not-read", "code=%s", sluice_status_name(error.code));
}

/* ---- results ---- */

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

static void take_view(host_server *host, const host_copy_result *result, const char *keys)
{
    host_follow *follow = host->follow;
    follow->connected = true;
    follow->doubted = false;
    follow->view = result->view;
    follow->checked_ns = follow->slots[HEAD_SLOT].began_ns;
    follow->quiet_polls = result->key_bytes > 0 ? 0 : follow->quiet_polls + (follow->quiet_polls < QUIET_POLLS);
    follow->relists |=
        result->listed && host->role == HOST_STANDBY; /* a promotion that lost may have fetched entries */
    if (result->listed)
        follow->list_ns = pf_id_is_nil(&result->view.cursor.epoch) && host->role == HOST_STANDBY
                              ? pf_monotonic_ns() + RELIST_NS
                              : NEVER;
    for (size_t at = 0; at < result->key_bytes; at += PF_ID_TEXT) {
        pf_id key;
        if (!pf_id_parse(keys + at, &key) || pf_id_is_nil(&key))
            continue;
        host_followed *item = need_item(follow, &key);
        if (item)
            want(item, result->listed);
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
            want(follow->items.items[i], true);
        }
    }
    if (result->error.code == SLUICE_OK)
        take_view(host, result, keys);
    follow->head.wanted |= host->role == HOST_STANDBY;
    follow->head.tidy_ns = follow->head.ended_ns + OWNER_NS;
    if (result->fenced) { /* even if that could not be stored */
        follow->doubted = true;
        change_role(host, HOST_FENCED);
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
    if (result->listed)
        follow->list_ns = pf_id_is_nil(&result->view.cursor.epoch) ? pf_monotonic_ns() + RELIST_NS : NEVER;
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
    if (graph)
        host_graph_review_pending(host, graph);
    if (graph)
        host_copy_ended(host, graph, slot->changes, slot->began_ns, failed ? &result->error : NULL);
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
    if (slot->removes && (!item->graph || item->graph->leaving))
        item->name = 0;
    if (slot->tidies)
        item->tidy_ns = NEVER;
    if (result->tidy_us) {
        const int64_t wait_us = earlier(result->tidy_us - pf_wall_us(), NEVER / 2000);
        item->tidy_ns = earlier(item->tidy_ns, item->ended_ns + (wait_us > 1000000 ? wait_us : 1000000) * 1000);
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

static void task_ended(host_server *host, copier_slot *slot, const host_copy_result *result, const char *keys)
{
    host_followed *item = slot->item;
    const bool failed = result->error.code != SLUICE_OK;
    char key[PF_ID_TEXT] = "-";
    PF_ALWAYS(item->running);
    slot->item = NULL;
    item->running = false;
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
        task_ended(host, slot, &result, keys);
}

/* ---- starting tasks ---- */

/* The archive must not hold two live graphs of one name. */
static bool awaits_removal(const host_follow *follow, const host_followed *item)
{
    for (size_t i = 0; item->graph && !item->graph->leaving && i < follow->items.count; i++) {
        const host_followed *other = follow->items.items[i];
        if ((!other->graph || other->graph->leaving) && (other->running || is_behind(other)) &&
            (other->name ? other->name == item->name : other->ended_ns == 0))
            return true;
    }
    return false;
}

static int64_t due_at(const host_server *host, const host_followed *item)
{
    const bool is_head = item == &host->follow->head;
    if (item->running || (item->graph && item->graph->change))
        return NEVER;
    if (host->role == HOST_FENCED ? !is_head && (!item->wanted || !item->graph || item->graph->writing > 0)
                                  : !is_head && !host->follow->connected)
        return NEVER;
    if (item->failures > 2 && item->graph && item->graph->pending &&
        !item->graph->leaving) /* a retry may download much */
        return item->ended_ns + (100 * MS << earlier(item->failures, 6)) +
               earlier(4 * (item->ended_ns - item->began_ns), OWNER_NS);
    if (item->failures > 0)
        return item->ended_ns + (100 * MS << earlier(item->failures, is_awaited(item) || is_head ? 3 : 6));
    if (!is_behind(item))
        return host->draining ? NEVER : item->tidy_ns;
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
    if (has_home && now - home->began_ns < LONG_NS)
        return NULL;
    const size_t first = checks ? FIRST_CHECKER : FIRST_REGULAR, end = checks ? FIRST_SPARE : FIRST_CHECKER;
    copier_slot *idle = find_idle(follow, first, end, !checks);
    for (size_t i = first; !idle && i < end; i++)
        if (now - follow->slots[i].began_ns < (checks ? 10 * LONG_NS : LONG_NS))
            return NULL;
    return idle ? idle : find_idle(follow, FIRST_SPARE, SLOTS, false);
}

static void try_start(host_server *host, host_followed *item, int64_t now)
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
                           .lists = now >= follow->list_ns,
                           .reopens = number != item->home,
                           .retries = item->failures > 0,
                           .connected = follow->connected,
                           .claimed = follow->connected || follow->promoted,
                           .awaited = is_awaited(item),
                           .closes = number >= FIRST_CHECKER,
                           .tidies = now >= item->tidy_ns && !host->draining};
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
                          .was_wanted = item->wanted,
                          .removes = !item->graph || item->graph->leaving};
    item->running = true;
    item->wanted = false;
    item->home = number;
    item->began_ns = now;
    host_copy_result failure = {0};
    if (host_copier_send(host, &slot->copier, number, &task, follow->changes.items, &failure.error) != SLUICE_OK)
        task_ended(host, slot, &failure, NULL);
}

static int by_due(const void *a, const void *b)
{
    const int64_t left = (*(host_followed *const *)a)->due_ns, right = (*(host_followed *const *)b)->due_ns;
    return (left > right) - (left < right);
}

/* Starts what is due, oldest first, and forgets the keys that need nothing more. */
static void pass(host_server *host, int64_t now)
{
    host_follow *follow = host->follow;
    bool failing = follow->head.failures > 0, busy = follow->head.wanted || follow->head.running;
    bool behind = failing || !follow->connected || follow->relists ||
                  (follow->head.running && now - follow->head.began_ns > LONG_NS);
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
                           now - item->began_ns > LONG_NS && now - follow->relist_ns > 2 * LONG_NS;
        if (!item->graph || !item->graph->pending || item->graph->leaving) /* else it has nothing to copy */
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
    PF_ARRAY_SORT(&follow->due, by_due);
    for (size_t i = 0; i < follow->due.count; i++)
        try_start(host, follow->due.items[i], now);
    if (due_at(host, &follow->head) <= now)
        try_start(host, &follow->head, now);
    for (size_t i = FIRST_REGULAR; i < SLOTS; i++)
        if (!follow->slots[i].item && now - follow->slots[i].began_ns > (i < FIRST_CHECKER ? IDLE_NS : IDLE_NS / 10))
            host_copier_stop(host, &follow->slots[i].copier);
}

void host_follow_turn(host_server *host)
{
    host_follow *follow = host->follow;
    if (!is_on(host))
        return;
    const int64_t now = pf_monotonic_ns();
    if (follow->relists && now >= follow->relist_ns)
        relist(host);
    if (follow->relinks || follow->graphs_ever != host->graphs_ever || follow->graph_count != host->graph_count)
        link_graphs(host, now);
    const bool is_last = host->draining && !follow->drain_ns && !host_runners_left(host);
    if (is_last)
        follow->drain_ns = follow->pass_ns = now;
    if (host->role == HOST_PRIMARY && (is_last || (now >= follow->poll_ns && !follow->drain_ns)))
        poll_fingerprints(host, now, is_last ? NEVER : now + 2 * MS);
    if (now >= follow->pass_ns)
        pass(host, now);
    for (host_graph *graph = host->active; host->copying > 0 && graph; graph = graph->active_next) {
        host_followed *item = graph->copy.followed;
        if (item && is_awaited(item) && due_at(host, item) <= now)
            try_start(host, item, now);
    }
}

int64_t host_follow_due(const host_server *host)
{
    return is_on(host) ? host->follow->pass_ns : NEVER;
}

/* ---- the host ---- */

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
    reset(host);
    PF_TRY(read_role(host, err));
    restore_fences(host);
    if (is_on(host) && host->role != HOST_FENCED)
        try_start(host, &follow->head, pf_monotonic_ns());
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
    if (standing.owner.term && standing.role == HOST_PRIMARY)
        PF_TRY(hold(host, &standing, err));
    host->follow->owner = standing.owner;
    host->follow->doubted = true;
    change_role(host, HOST_STANDBY);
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
        if (slot->item && slot->copier.child.pid != 0 && pf_monotonic_ns() - slot->began_ns > LONG_NS)
            pf_child_kill(&slot->copier.child);
}

bool host_follow_is_connected(const host_server *host)
{
    return host->follow->connected && host->follow->head.failures == 0;
}

uint64_t host_follow_count_failing(const host_server *host)
{
    uint64_t count = 0;
    for (size_t i = 0; host->follow && i < host->follow->items.count; i++)
        count += host->follow->items.items[i]->failures > 0;
    return count;
}

void host_follow_apply(host_server *host, const host_backup_config *old)
{
    const host_backup_config *config = &host->config.backup;
    host_follow *follow = host->follow;
    if (!follow || host->listener < 0)
        return;
    if (!config->destination || !old->destination || strcmp(config->destination, old->destination) != 0 ||
        !config->lag_ms != !old->lag_ms) {
        reset(host);
        follow->doubted = host->role != HOST_PRIMARY; /* a reload promotes nobody */
    }
    outdate_copiers(follow);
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
    item->tidy_ns = pf_monotonic_ns();
    want(item, false);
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
    if (item->running) {
        host_copier_stop(host, &host->follow->slots[item->home].copier);
        host->follow->slots[item->home].item = NULL;
    }
    item->running = false;
    item->wanted = true;
    item->failures = 0;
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
    want(graph->copy.followed, false);
    host->follow->pass_ns = pf_monotonic_ns();
    return graph->copy.changes;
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
        reset(host);
    free(host->follow);
    host->follow = NULL;
}
