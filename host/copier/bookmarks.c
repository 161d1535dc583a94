/* See host/copier/bookmarks.h. */
#include "host/copier/bookmarks.h"
#include "host/copier/follow.h"
#include "host/copier/presence.h"
#include "host/disk/change.h"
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
#define SETS       1024u
#define WAYS       8u

typedef struct known_bookmark {
    pf_id id;
    int64_t seen_ns; /* first */
    uint32_t graph;  /* its number; 0 on a primary, where a bookmark is settled for all graphs */
    bool settled;
    uint64_t round; /* but only once the graph's copy.copied has reached this */
} known_bookmark;

typedef struct host_bookmarks {
    host_server_role role; /* in which `known` was learned */
    int64_t owned_us;      /* when this host last proved to own the archive; 0: never */
    bool has_waits;
    known_bookmark known[SETS][WAYS];
} host_bookmarks;

typedef struct host_bookmark_wait {
    host_server_role role; /* for which the next four hold */
    bool has_searched;
    uint64_t searched_at; /* the graph's copy.copied when the last search began */
    int64_t asked_ns;     /* since when it needs a contact with the archive; 0: not yet */
    uint64_t fetch;       /* the copy.copied that it waits for; 0: none */
    bool is_searching;
    int64_t missed_ns; /* when its first search ended; 0: not yet */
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
    job->bookmarks->is_searching = false;
    if (!job->bookmarks->missed_ns)
        job->bookmarks->missed_ns = pf_monotonic_ns();
    host_bookmarks_parse(&found, (const char *)search->output[0].data, search->output[0].length);
    settle_bookmarks(host, job->graph, found.ids, found.count);
}

static void start_search(host_server *host, const host_job *job)
{
    host_bookmark_wait *wait = job->bookmarks;
    char text[HOST_BOOKMARKS_TEXT];
    op_call call = {.op = &host_find_commits_def};
    host_bookmarks_format(wait->unsettled, wait->count, text);
    op_set_text(&call, "commits", text);
    host_job *search = host_job_make_own(job->graph, &call);
    if (!search) /* the next turn tries again */
        return;
    search->low = false;
    search->lane = HOST_SMALL;
    search->operation = job->id;
    search->tell_maker = take_search;
    wait->is_searching = wait->has_searched = true;
    wait->searched_at = job->graph->copy.copied;
    host_job_add(host, search);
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
        if (!is_old && host_presence_get(host).primary_is_silent) /* it may be cut off, and still acknowledge writes */
            return false;
        if (!is_old && (pf_monotonic_ns() - remember_bookmark(host, job->graph, id)->seen_ns) / MS < patience_ms)
            return false;
    }
    return true;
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
    return host->role == HOST_PRIMARY || (wait->fetch && job->graph->copy.copied >= wait->fetch);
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
        start_search(host, job);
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
