/*
 * Writes that meet their graph's quota, and what its maintenance (maintain.c) owes them.
 *
 * Without "fit_quota", such a write fails, and a round begins early. With it, the write reports nothing and returns to the
 * queue, where it holds no slot, lock or file of the graph. It has committed nothing, and keeps its operation id and its
 * timeout. The graph's deadline bounds each attempt with the wait after it. It runs at most three times:
 *
 *   stage               it starts                                              if it lacks room
 *   HOST_ROOM_UNASKED   like any job                                           it goes to the next stage, or to the last
 *                                                                              if nothing has changed since a final round
 *   HOST_ROOM_ASKED     after a round that measures its overdraft              it goes to the last stage
 *   HOST_ROOM_LAST      after a *final round*, which purges, with no other     it fails with QUOTA
 *                       write since that began
 *
 * The gc of a final round first waits a few seconds for the readers of earlier generations (ops/admin/hosted_gc.h).
 * No round expires history for a waiting write. The write may pass the quota by its overdraft instead
 * (host/runner/overdraft.h). So it fails only if no room can be made, and it costs no history unless it commits.
 *
 * Jobs of the last stage take turns, oldest first. Other writes wait for that job, so that they cannot take its room. But a
 * load may run for hours, so small writes go on beside one. Reads never wait.
 *
 * A final round's result holds until a write succeeds, a reader that it has met ends, a runner dies, failed writes have left
 * many orphaned files, or the pause of an early round has passed. So a client that keeps sending writes to a full graph
 * starts no more rounds than that pause allows, and no purge.
 * But a job waits for one final round at most, or readers that keep ending before it gets a slot would starve it.
 */
#include "coord/gc/gc_fit.h"
#include "host/access/access.h"
#include "host/disk/change.h"
#include "host/scheduler/scheduler.h"
#include "platform/check.h"

#define ORPHAN_PART 64u /* of the quota, from which the files of failed writes are worth another final round */

static bool can_make_room(const host_graph *graph)
{
    const host_graph_config *config = &graph->config;
    return host_fits_quota(config) && host_graph_is_served(graph) && !config->read_only && !config->refuses_writes;
}

static bool is_users_write(const host_job *job)
{
    return !job->low && !job->reads && !job->tell_maker && !host_is_change(job->command);
}

/* ---- the job ---- */

bool host_room_may_wait(const host_job *job)
{
    return can_make_room(job->graph) && is_users_write(job) && job->outcome_checks == 0 &&
           job->room.stage != HOST_ROOM_LAST;
}

uint32_t host_room_list_records(host_job *job, int *ret_descriptors)
{
    host_room_wait *room = &job->room;
    const bool needs_records = room->inputs > 0 && !room->records && host_room_may_wait(job) &&
                               job->descriptor_count + room->inputs <= PF_SOCKET_DESCRIPTORS_MAX;
    if (needs_records)
        room->records = calloc(room->inputs, sizeof(pf_scratch *));
    if (!room->records || job->outcome_checks > 0)
        return 0;
    /* After a failure, the runner sees that a stream has no record, and reports QUOTA itself. */
    while (needs_records && room->record_count < room->inputs &&
           pf_scratch_open(&room->records[room->record_count], NULL) == SLUICE_OK)
        room->record_count++;
    for (uint32_t i = 0; i < room->record_count; i++)
        ret_descriptors[i] = pf_scratch_descriptor(room->records[i]);
    return room->record_count;
}

static void choose_last_job(host_graph *graph)
{
    host_job *oldest = NULL;
    for (host_job *job = graph->queue; job; job = job->queued_next) {
        if (job->room.stage == HOST_ROOM_LAST && (!oldest || job->submitted_ns < oldest->submitted_ns))
            oldest = job;
    }
    graph->maintenance.last_job = oldest;
}

static void doubt_final_round(host_maintenance *own)
{
    if (own->room == HOST_ROOM_EXHAUSTED)
        own->room = HOST_ROOM_PURGED;
}

static uint64_t read_disk_use(const host_graph *graph)
{
    return graph->shared->account.disk.used;
}

/* A write that fails late leaves its files to gc. While a final round's result holds, no write has succeeded, so such
 * files are all that the graph has gained. Call it after a refusal, whose runner has measured the graph. */
static bool has_many_orphans(const host_graph *graph)
{
    const host_maintenance *own = &graph->maintenance;
    return own->room == HOST_ROOM_EXHAUSTED &&
           read_disk_use(graph) > own->final_bytes + graph->config.quota / ORPHAN_PART;
}

void host_room_ask(host_server *host, host_job *job)
{
    host_maintenance *own = &job->graph->maintenance;
    PF_ASSERT(job->state == HOST_RUNNING && job->room.stage != HOST_ROOM_LAST);
    if (pf_schedule_ns() >= own->early_ns || has_many_orphans(job->graph))
        doubt_final_round(own);
    own->refused_jobs += job->room.stage == HOST_ROOM_UNASKED;
    job->room.awaits_round = job->room.stage == HOST_ROOM_UNASKED && own->room == HOST_ROOM_UNKNOWN;
    job->room.stage = job->room.awaits_round ? HOST_ROOM_ASKED : HOST_ROOM_LAST;
    if (job->room.stage == HOST_ROOM_LAST && !own->last_job)
        own->last_job = job;
    host->next_tick_ns = 0;
    host_log("info", "job-needs-room", "graph=%u last=%d", job->graph->number, job->room.stage == HOST_ROOM_LAST);
}

/* Do all other writes wait for the last job? */
static bool is_reserved(const host_graph *graph)
{
    return graph->maintenance.last_job && graph->loading == 0;
}

static bool needs_final_round(const host_maintenance *own)
{
    return own->room != HOST_ROOM_EXHAUSTED && !own->last_job->room.had_final_round;
}

bool host_room_holds_back(const host_job *job)
{
    const host_graph *graph = job->graph;
    const host_maintenance *own = &graph->maintenance;
    if (own->refused_jobs == 0 || !can_make_room(graph) || !is_users_write(job))
        return false;
    if (job->step.kind == HOST_ROLLBACK) /* it writes nothing, and releases the history that its transaction has read */
        return false;
    if (job == own->last_job)
        return needs_final_round(own) || own->in_round || graph->writing > 0;
    if ((own->last_job && job->room.stage == HOST_ROOM_LAST) || job->room.awaits_round)
        return true;
    return is_reserved(graph) || (own->last_job && job->lane == HOST_POOL);
}

void host_room_note_end(host_server *host, const host_job *job)
{
    host_maintenance *own = &job->graph->maintenance;
    const bool has_succeeded = job->code == SLUICE_OK || job->hold.committed == SLUICE_TRUE;
    const bool ends_transaction = job->step.resumes && job->step.kind >= HOST_COMMIT && has_succeeded;
    const bool was_met = job->reads && job->started_ns != 0 && job->started_ns < own->ended_ns;
    const bool may_leave_files = is_users_write(job) && job->failed.code != SLUICE_OK && job->attempts > 0;
    const bool may_commit = job->step.kind == HOST_NO_STEP || job->step.kind == HOST_COMMIT;
    const bool has_left_files = job->code == SLUICE_QUOTA && is_users_write(job) && has_many_orphans(job->graph);

    if (is_users_write(job) && has_succeeded && may_commit)
        host_room_forget(job->graph);
    else if (ends_transaction || was_met || may_leave_files || has_left_files)
        doubt_final_round(own);
    /* A read gets QUOTA from the filesystem of its output, which no expiry helps. */
    if (job->code == SLUICE_QUOTA && is_users_write(job) && job->room.stage != HOST_ROOM_LAST)
        own->refused_ns = job->ended_ns;
    own->refused_jobs -= job->room.stage != HOST_ROOM_UNASKED;
    if (job == own->last_job)
        choose_last_job(job->graph);
    if (own->refused_jobs > 0 && (job->low || is_reserved(job->graph))) /* a task or a final round may start now */
        host->next_tick_ns = 0;
}

/* ---- rounds ---- */

void host_room_forget(host_graph *graph)
{
    graph->maintenance.room = HOST_ROOM_UNKNOWN;
    graph->maintenance.is_final = false;
    if (graph->maintenance.last_job)
        graph->maintenance.last_job->room.had_final_round = false;
}

bool host_has_new_refusal(const host_graph *graph)
{
    return graph->config.quota > 0 && graph->maintenance.refused_ns > graph->maintenance.relieved_ns;
}

bool host_room_is_awaited(const host_graph *graph)
{
    return graph->maintenance.refused_jobs > 0 && can_make_room(graph);
}

bool host_room_needs_round(const host_graph *graph)
{
    const host_maintenance *own = &graph->maintenance;
    if (is_reserved(graph))
        return own->last_job->state == HOST_WAITING && needs_final_round(own) && graph->writing == 0;
    for (const host_job *job = graph->queue; job; job = job->queued_next) {
        if (job->room.awaits_round)
            return true;
    }
    return false;
}

bool host_room_is_asked_of(const host_graph *graph, const char *branch)
{
    const host_job *last_job = graph->maintenance.is_final ? graph->maintenance.last_job : NULL;
    for (const host_job *job = graph->queue; job; job = job->queued_next) {
        if (job->room.stage == HOST_ROOM_UNASKED || (last_job && job != last_job))
            continue;
        const host_token *token = host_access_limited_token(job);
        if (!token || host_token_may_write(token, branch))
            return true;
    }
    return false;
}

void host_room_begin_round(host_graph *graph)
{
    host_maintenance *own = &graph->maintenance;
    const bool is_awaited = host_room_is_awaited(graph);
    own->after_refusal = is_awaited || host_has_new_refusal(graph);
    own->relieved_ns = pf_monotonic_ns();
    own->is_final = is_awaited && is_reserved(graph);
    if (own->is_final)
        doubt_final_round(own);
    else
        host_room_forget(graph);
}

host_room_stage host_room_round_stage(const host_graph *graph)
{
    if (!graph->maintenance.after_refusal)
        return HOST_ROOM_UNASKED;
    return graph->maintenance.is_final ? HOST_ROOM_LAST : HOST_ROOM_ASKED;
}

void host_room_end_round(host_graph *graph)
{
    host_maintenance *own = &graph->maintenance;
    if (own->is_final) {
        own->room = HOST_ROOM_EXHAUSTED;
        own->final_bytes = read_disk_use(graph);
    }
    if (own->is_final && own->last_job)
        own->last_job->room.had_final_round = true;
    for (host_job *job = graph->queue; job && own->after_refusal; job = job->queued_next)
        job->room.awaits_round = false;
}

bool host_maintenance_is_awaited(const host_job *job)
{
    return job == job->graph->maintenance.job && host_room_is_awaited(job->graph);
}

bool host_maintenance_is_urgent(const host_job *job)
{
    const host_graph *graph = job->graph;
    if (job != graph->maintenance.job || !host_fits_quota(&graph->config))
        return false;
    return graph->maintenance.after_refusal || host_has_new_refusal(graph) || host_room_is_awaited(graph) ||
           co_is_near_quota(graph->disk_bytes, graph->config.quota);
}
