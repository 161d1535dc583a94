/* See host/copier/bookmarks.h. */
#include "host/copier/bookmarks.h"
#include "host/copier/follow.h"
#include "host/copier/presence.h"
#include "host/disk/change.h"
#include "host/disk/pending.h"
#include "host/request/bookmark.h"
#include "host/scheduler/scheduler.h"
#include "ops/table.h"
#include "platform/array.h"
#include "platform/check.h"
#include "platform/s3/s3.h"
#include <string.h>

#define MS         INT64_C(1000000)
#define WAIT_MS    5000    /* of one request; drivers retry for 30 s */
#define GRACE_MS   20000   /* beyond the lag, in which a primary is expected to copy a commit */
#define ANCIENT_MS 3600000 /* likewise, but counted from an id's own time, which precedes a long write's commit */
#define SKEW_MS    5000    /* between the clocks of two hosts */
#define CHECK_MS   1000    /* between checks for changes of other graphs, however long the lag is */
#define SETS       1024u
#define WAYS       8u

typedef struct known_bookmark {
    pf_id id;
    int64_t seen_ns; /* first */
    uint32_t graph;  /* its number; 0 on a primary, where a bookmark is settled for all graphs */
    bool settled;
    uint64_t round;  /* but only once the graph's copy.copied has reached this */
    bool is_foreign; /* another graph has the commit */
} known_bookmark;

typedef struct host_bookmarks {
    host_server_role role; /* in which `known` was learned */
    int64_t owned_us;      /* when this host last proved to own the archive; 0: never */
    bool has_waits;
    known_bookmark known[SETS][WAYS];
} host_bookmarks;

/* A pass through the other graphs that may have got a commit, in the order of their numbers, which wraps around. */
typedef struct foreign_pass {
    int64_t began_ns; /* 0: none has begun */
    int64_t since_ns; /* it skips the graphs that were last fetched before this time */
    uint32_t origin;  /* the number at which it began, */
    uint64_t covered; /* and how many numbers it has passed */
    bool is_first, is_searching;
} foreign_pass;

typedef struct host_bookmark_wait {
    host_server_role role; /* for which the next four hold */
    bool has_searched;
    uint64_t searched_at; /* the graph's copy.copied when the last search began */
    int64_t asked_ns;     /* since when it needs a contact with the archive; 0: not yet */
    uint64_t fetch;       /* the copy.copied that it waits for; 0: none */
    bool is_searching;
    int64_t missed_ns; /* when its first search ended; 0: not yet */
    foreign_pass pass;
    uint32_t count;
    pf_id unsettled[];
} host_bookmark_wait;

/* ---- what the host remembers ---- */

static bool may_lack_commits(const host_server *host, const host_graph *graph)
{
    return host_follow_last_check(host).is_on && !pf_is_s3_url(graph->config.path);
}

static known_bookmark *remember_bookmark(host_server *host, const host_graph *graph, const pf_id *id)
{
    host_bookmarks *state = host->bookmarks;
    const uint32_t number = host->role == HOST_PRIMARY ? 0 : graph->number;
    if (state->role != host->role)
        memset(state->known, 0, sizeof state->known);
    state->role = host->role;
    known_bookmark *set = state->known[(pf_xxh64_of(id, sizeof *id) + number) % SETS], *oldest = set;
    for (known_bookmark *each = set; each < set + WAYS; each++) {
        if (each->graph == number && pf_id_equal(&each->id, id))
            return each;
        oldest = each->seen_ns < oldest->seen_ns ? each : oldest;
    }
    *oldest = (known_bookmark){.id = *id, .seen_ns = pf_monotonic_ns(), .graph = number};
    return oldest;
}

static void note_ownership(host_server *host)
{
    const int64_t checked_ns = host_follow_last_check(host).began_ns;
    if (host->role == HOST_PRIMARY && checked_ns)
        host->bookmarks->owned_us = pf_wall_us() - (pf_monotonic_ns() - checked_ns) / 1000;
}

static bool is_settled(const known_bookmark *known, const host_graph *graph)
{
    return known->settled && (graph->copy.copied >= known->round || graph->copy.failed);
}

/* Returns how many are left. */
static uint32_t drop_settled(host_server *host, const host_graph *graph, pf_id *ids, uint32_t count)
{
    const int64_t owned_ms = host->role == HOST_STANDBY ? 0 : host->bookmarks->owned_us / 1000;
    for (uint32_t i = count; i-- > 0;)
        if (pf_id_time_ms(&ids[i]) + SKEW_MS < owned_ms || is_settled(remember_bookmark(host, graph, &ids[i]), graph))
            ids[i] = ids[--count];
    return count;
}

static void settle_bookmarks(host_server *host, const host_graph *graph, const pf_id *ids, uint32_t count)
{
    /* A bookmark also stands for its client's earlier commits, whose branches a running fetch may not have reached. */
    const bool fetches = host->role == HOST_STANDBY && graph->copy.changes > graph->copy.copied;
    for (uint32_t i = 0; i < count; i++) {
        known_bookmark *known = remember_bookmark(host, graph, &ids[i]);
        if (!known->settled && fetches)
            known->round = graph->copy.copied + 1;
        known->settled = true;
    }
}

/* The receipt of a branch or checkpoint names an existing commit. */
static bool has_own_commit(const host_job *job)
{
    const op_def *op = job->command;
    return !pf_id_is_nil(&job->commit) && op != &op_branch_create_def && op != &op_branch_delete_def &&
           op != &op_checkpoint_create_def && op != &op_checkpoint_delete_def;
}

const pf_id *host_bookmarks_issue(host_server *host, const host_job *job)
{
    if (job->reads || job->exit != 0 || !job->graph || !host->config.backup.destination || host_is_change(job->command))
        return NULL;
    /* A copied write without a commit, such as a new branch, gets an id that makes a standby fetch the graph. */
    const pf_id *id = has_own_commit(job) ? &job->commit : job->hold.awaited ? &job->id : NULL;
    if (id && host->role == HOST_PRIMARY && may_lack_commits(host, job->graph) &&
        (host->bookmarks || PF_NEW(host->bookmarks, 1, NULL) == SLUICE_OK))
        settle_bookmarks(host, job->graph, id, 1);
    return id;
}

sluice_status host_bookmarks_hold(host_server *host, host_job *job, const char *text, sluice_error *err)
{
    if (!text || !may_lack_commits(host, job->graph))
        return SLUICE_OK;
    host_bookmark_list list = {0};
    if (!host->bookmarks)
        PF_TRY(PF_NEW(host->bookmarks, 1, err));
    note_ownership(host);
    host_bookmarks_parse(&list, text, strlen(text));
    const uint32_t count = drop_settled(host, job->graph, list.ids, list.count);
    if (count == 0)
        return SLUICE_OK;
    if (!(job->bookmarks = calloc(1, sizeof *job->bookmarks + count * sizeof(pf_id))))
        return pf_fail_memory(err);
    job->bookmarks->count = count;
    memcpy(job->bookmarks->unsettled, list.ids, count * sizeof(pf_id));
    job->group = 0; /* or another job would take it along */
    host->bookmarks->has_waits = true;
    return SLUICE_OK;
}

/* ---- searching the graph ---- */

/* The job that a search is for; NULL if that has ended. */
static host_job *find_waiting_job(host_server *host, const host_job *search)
{
    host_job *job = host_job_find(host, &search->operation);
    return job && job->bookmarks ? job : NULL;
}

/* A search that has failed is in the log, and has found only what it printed. */
static void take_search(host_server *host, host_job *search)
{
    host_bookmark_list found = {0};
    host_job *job = find_waiting_job(host, search);
    if (!job)
        return;
    host_bookmarks_parse(&found, (const char *)search->output[0].data, search->output[0].length);
    if (search->graph != job->graph) {
        job->bookmarks->pass.is_searching = false;
        for (uint32_t i = 0; i < found.count; i++)
            remember_bookmark(host, job->graph, &found.ids[i])->is_foreign = true;
        if (found.count > 0)
            job->graph->copy.bookmark_source = search->graph->number;
        return;
    }
    job->bookmarks->is_searching = false;
    if (!job->bookmarks->missed_ns)
        job->bookmarks->missed_ns = pf_monotonic_ns();
    settle_bookmarks(host, job->graph, found.ids, found.count);
}

/* False if there is no memory; the next turn tries again. */
static bool submit_search(host_server *host, const host_job *job, host_graph *graph)
{
    char text[HOST_BOOKMARKS_TEXT];
    op_call call = {.op = &host_find_commits_def};
    host_bookmarks_format(job->bookmarks->unsettled, job->bookmarks->count, text);
    op_set_text(&call, "commits", text);
    host_job *search = host_job_make_own(graph, &call);
    if (!search)
        return false;
    search->low = false;
    search->lane = HOST_SMALL;
    search->operation = job->id;
    search->tell_maker = take_search;
    host_job_add(host, search);
    return true;
}

static void search_own_graph(host_server *host, const host_job *job)
{
    host_bookmark_wait *wait = job->bookmarks;
    if (!submit_search(host, job, job->graph))
        return;
    wait->is_searching = wait->has_searched = true;
    wait->searched_at = job->graph->copy.copied;
}

/* ---- searching the other graphs ---- */

/* The earliest time at which this host can have fetched one of the commits. */
static int64_t find_earliest_fetch(const host_bookmark_wait *wait)
{
    const int64_t now_ms = pf_wall_us() / 1000;
    int64_t oldest_ms = now_ms;
    for (uint32_t i = 0; i < wait->count; i++)
        if (pf_id_time_ms(&wait->unsettled[i]) < oldest_ms)
            oldest_ms = pf_id_time_ms(&wait->unsettled[i]);
    return pf_monotonic_ns() - (now_ms - oldest_ms + SKEW_MS) * MS;
}

static void begin_pass(const host_job *job)
{
    const int64_t last_ns = job->bookmarks->pass.began_ns;
    job->bookmarks->pass = (foreign_pass){.began_ns = pf_monotonic_ns(),
                                          .since_ns = last_ns ? last_ns : find_earliest_fetch(job->bookmarks),
                                          .origin = job->graph->copy.bookmark_source,
                                          .is_first = !last_ns};
}

/* NULL at the end of the pass. A graph without a fetch, being new or on an object store, is searched once. */
static host_graph *find_next_graph(const host_server *host, const host_job *job)
{
    const foreign_pass *pass = &job->bookmarks->pass;
    host_graph *next = NULL;
    for (host_graph *graph = host->graphs; graph; graph = graph->next) {
        const uint32_t distance = graph->number - pass->origin;
        if (graph == job->graph || !host_graph_is_served(graph) || graph->store_failed)
            continue;
        if ((graph->copy.copied_ns ? graph->copy.copied_ns >= pass->since_ns : pass->is_first) &&
            distance >= pass->covered && (!next || distance < next->number - pass->origin))
            next = graph;
    }
    return next;
}

/* A driver may share its bookmarks among graphs, and then each retry brings a new one that waiting would never settle.
 * A graph's jobs have one such search at a time, so that they cannot crowd other tenants' queues. */
static void search_other_graphs(host_server *host, const host_job *job)
{
    foreign_pass *pass = &job->bookmarks->pass;
    for (const host_job *each = job->graph->queue; each; each = each->queued_next)
        if (each->bookmarks && each->bookmarks->pass.is_searching)
            return;
    host_graph *graph = pass->began_ns ? find_next_graph(host, job) : NULL;
    if (!graph) {
        begin_pass(job);
        graph = find_next_graph(host, job);
    }
    if (pf_monotonic_ns() - host_follow_last_check(host).began_ns > CHECK_MS * MS)
        host_follow_request_check(host);
    if (!graph)
        return;
    pass->covered = (uint64_t)(graph->number - pass->origin) + 1;
    /* A graph that cannot be searched has found nothing. */
    pass->is_searching = host_graph_activate(host, graph, HOST_FOR_USER, &(sluice_error){0}) == SLUICE_OK &&
                         submit_search(host, job, graph);
}

/* The graph's own commits normally arrive within this time, also those that a foreign bookmark has replaced. */
static int64_t choose_foreign_delay_ms(const host_server *host)
{
    const int64_t usual_ms = (int64_t)host->config.backup.lag_ms * 3 / 2;
    return usual_ms < WAIT_MS / 2 ? usual_ms : WAIT_MS / 2;
}

/* ---- asking the archive ---- */

/* Whether the archive has each of the job's commits by now, if it ever will. */
static bool is_copy_due(host_server *host, const host_job *job)
{
    const host_backup_config *backup = &host->config.backup;
    const int64_t lag_ms = backup->lag_ms ? (int64_t)backup->lag_ms : (int64_t)backup->every_seconds * 1000;
    const int64_t patience_ms = lag_ms + pf_test_switch("SLUICE_TEST_BOOKMARK_GRACE", GRACE_MS);
    if (host_acknowledges_copied(host, job->graph))
        return true;
    for (uint32_t i = 0; i < job->bookmarks->count; i++) {
        const pf_id *id = &job->bookmarks->unsettled[i];
        const bool is_old = pf_id_time_ms(id) + SKEW_MS < host_follow_last_check(host).complete_us / 1000 ||
                            pf_id_time_ms(id) + lag_ms + ANCIENT_MS < pf_wall_us() / 1000;
        const known_bookmark *known = remember_bookmark(host, job->graph, id);
        if (is_old || known->is_foreign)
            continue;
        if (host_presence_get(host).primary_is_silent) /* it may be cut off, and still acknowledge writes */
            return false;
        if ((pf_monotonic_ns() - known->seen_ns) / MS < patience_ms)
            return false;
    }
    return true;
}

/* A primary that is restarted as a standby keeps its marks, and its fetches do nothing. An unreadable mark counts. */
static bool has_pending_mark(const host_server *host, const host_graph *graph)
{
    char key[PF_ID_TEXT];
    host_pending pending;
    if (!host_follow_key(graph))
        return false;
    pf_id_text(host_follow_key(graph), key);
    return host_pending_read(host->catalog, key, &pending, &(sluice_error){0}) != SLUICE_OK || pending.marked;
}

/* Takes the next step towards proving that the archive has nothing more for the job, and returns true once that holds.
 * A standby reads host.json first, because a held one fetches nothing until it learns of another owner there. */
static bool confirm_with_archive(host_server *host, const host_job *job)
{
    host_bookmark_wait *wait = job->bookmarks;
    PF_ASSERT(host->role != HOST_FENCED);
    if (!wait->asked_ns) {
        if (host->role == HOST_STANDBY && !is_copy_due(host, job))
            return false;
        wait->asked_ns = pf_monotonic_ns();
    }
    if (host_follow_last_check(host).began_ns < wait->asked_ns) {
        host_follow_request_check(host);
        return false;
    }
    if (host->role == HOST_STANDBY && !wait->fetch)
        wait->fetch = host_follow_request_fetch(host, job->graph);
    return host->role == HOST_PRIMARY ||
           (wait->fetch && job->graph->copy.copied >= wait->fetch && !has_pending_mark(host, job->graph));
}

/* ---- waiting ---- */

static void fail_wait(host_server *host, host_job *job)
{
    static const char *const causes[HOST_SERVER_ROLES] = {
        [HOST_PRIMARY] = "and cannot confirm that it is still the primary",
        [HOST_STANDBY] = "because it is a standby that has not caught up",
        [HOST_FENCED] = "and another host has taken over from it"};
    sluice_error error = {0};
    pf_fail(&error, SLUICE_WRITER_BUSY, "this host lacks the commit of a bookmark, %s",
            host->draining ? "and is shutting down" : causes[host->role]);
    pf_details(&error, "{\"bookmark\":true,\"role\":\"%s\"}", host_server_role_names[host->role]);
    pf_hint(&error, "try again, or send the request to the current primary");
    host_job_end(host, job, 0, &error);
}

static void advance_wait(host_server *host, host_job *job)
{
    host_bookmark_wait *wait = job->bookmarks;
    const int64_t waited_ms = wait->missed_ns ? (pf_monotonic_ns() - wait->missed_ns) / MS : 0;
    PF_ASSERT(job->state == HOST_WAITING && job->attempts == 0);
    if (wait->is_searching) /* on a busy host that takes as long as any job, which is no reason to fail */
        return;
    /* It was admitted by the standby, and the copy may still have more than the directory. */
    if (host_graph_is_pending(job->graph)) {
        wait->has_searched = false;
        if (!host_graph_is_deferred(job->graph) || host->draining || !host_follow_request_takeover(host, job->graph) ||
            (pf_monotonic_ns() - job->submitted_ns) / MS >= pf_test_switch("SLUICE_TEST_BOOKMARK_WAIT", WAIT_MS))
            host_job_end(host, job, 0, &job->graph->problem);
        return;
    }
    if (wait->role != host->role) {
        wait->role = host->role;
        wait->has_searched = false;
        wait->asked_ns = 0;
        wait->fetch = 0;
    }
    wait->count = may_lack_commits(host, job->graph) ? drop_settled(host, job->graph, wait->unsettled, wait->count) : 0;
    if (wait->count == 0 || (wait->has_searched && host->role != HOST_FENCED && confirm_with_archive(host, job))) {
        settle_bookmarks(host, job->graph, wait->unsettled, wait->count);
        free(wait);
        job->bookmarks = NULL;
    } else if (host->draining || (wait->has_searched && host->role == HOST_FENCED) ||
               waited_ms >= pf_test_switch("SLUICE_TEST_BOOKMARK_WAIT", WAIT_MS)) {
        fail_wait(host, job);
    } else if (!wait->has_searched || (host->role == HOST_STANDBY && wait->searched_at != job->graph->copy.copied)) {
        search_own_graph(host, job);
    } else if (host->role == HOST_STANDBY && !wait->asked_ns && waited_ms >= choose_foreign_delay_ms(host)) {
        search_other_graphs(host, job);
    }
}

void host_bookmarks_turn(host_server *host)
{
    if (!host->bookmarks || !host->bookmarks->has_waits)
        return;
    host->bookmarks->has_waits = false;
    for (host_job *job = host->oldest; job; job = job->next) {
        if (job->bookmarks)
            advance_wait(host, job);
        /* The queue's limit does not count searches, so they must not outlast their jobs there. */
        if (job->command == &host_find_commits_def && job->state == HOST_WAITING && !find_waiting_job(host, job))
            (void)host_job_cancel(host, job, NULL); /* never refused for a waiting job */
        host->bookmarks->has_waits |= job->bookmarks != NULL;
    }
}

void host_bookmarks_close(host_server *host)
{
    free(host->bookmarks);
    host->bookmarks = NULL;
}
