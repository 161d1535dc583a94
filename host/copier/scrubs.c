/* See host/copier/scrubs.h. */
#include "host/copier/scrubs.h"
#include "host/backup/destination.h"
#include "host/backup/scrub.h"
#include "host/copier/child.h"
#include "host/copier/follow.h"
#include "host/copier/sweeps.h"
#include "host/disk/entry.h"
#include "host/scheduler/scheduler.h"
#include "platform/check.h"
#include <stdio.h>

#define PROGRESS     "scrub"
#define PROGRESS_MAX 4096u
#define START_STEPS  40u  /* before the first check, which leaves a start or a promotion alone */
#define SLICE_MAX    256u /* requests that one check reads with, and at most a twentieth of the hour's */
#define TRIES        3u   /* of a reading check, before its pass goes on to the next graph */

typedef enum pass_kind { LISTING, READING, PASSES, OUT_OF_TURN = PASSES } pass_kind;

static const char *const pass_names[PASSES] = {"listing", "reading"};
static const uint64_t rest_steps[PASSES] = {100, 7200}; /* after a pass: by default five minutes, and six hours */

typedef struct scrub_pass {
    pf_id key;              /* the last one that it has reached; nil: it has not begun */
    co_scrub_cursor cursor; /* within that key; zero: the key is done */
    uint64_t ended_us;      /* of the previous pass */
} scrub_pass;

typedef struct check_result { /* written by the child */
    host_scrub_report report;
    sluice_status status;
    bool finished;
} check_result;

typedef struct host_scrubs {
    host_server *host;
    co_background child;
    scrub_pass passes[PASSES + 1];
    int64_t lead;                         /* by which the reading pass has cost more than the listing pass */
    int64_t checked_ns;                   /* when the last check ended, */
    uint64_t owed;                        /* and the steps of its pause */
    unsigned failures[PASSES + 1];        /* in a row */
    bool needs_backup, lacks_destination; /* without a continuous copy */
    int64_t backup_ended_us;              /* of the last backup before those findings */
    /* Of the running or the last check: */
    pass_kind kind;
    pf_id key;
    uint64_t copied;  /* of its graph's changes, when it began */
    uint64_t awaited; /* of them, by the round that completes its repair; 0: none */
    bool is_last;     /* of the keys */
} host_scrubs;

static double seconds_of(const host_server *host, uint64_t steps)
{
    return 3600.0 * (double)steps / (double)host->config.backup.scrub_requests;
}

/* ---- the passes ---- */

/* The graph's key in the archive; nil if it is not to be checked. A check finds out whether a backup has the graph. */
static pf_id key_of(const host_server *host, const host_graph *graph)
{
    pf_id key = {0};
    if (host->config.backup.lag_ms) {
        const bool has_had_round = graph->copy.failed || graph->copy.copied > 0;
        return host_follow_key(graph) && has_had_round ? *host_follow_key(graph) : key;
    }
    if (!graph->created)
        return host_listed_key(graph->config.name);
    return pf_id_parse(host_catalog_id(graph), &key) ? key : (pf_id){0};
}

/* The graph with the lowest key after this one, or from this one on. */
static host_graph *find_graph(const host_server *host, const pf_id *key, bool includes_key, bool only_failing)
{
    host_graph *found = NULL;
    pf_id lowest = {0};
    for (host_graph *graph = host->graphs; graph; graph = graph->next) {
        if (!host_graph_is_served(graph) || (only_failing && !graph->copy.failed))
            continue;
        const pf_id own = key_of(host, graph);
        const bool is_in_range = !pf_id_is_nil(&own) && memcmp(&own, key, sizeof own) >= (includes_key ? 0 : 1);
        if (is_in_range && (!found || memcmp(&own, &lowest, sizeof own) < 0)) {
            found = graph;
            lowest = own;
        }
    }
    return found;
}

static host_graph *find_checked_graph(const host_scrubs *scrubs) /* NULL: it has been removed */
{
    host_graph *graph = find_graph(scrubs->host, &scrubs->key, true, false);
    const pf_id key = graph ? key_of(scrubs->host, graph) : (pf_id){0};
    return pf_id_equal(&key, &scrubs->key) ? graph : NULL;
}

static void advance_pass(host_scrubs *scrubs, const co_scrub_cursor *cursor)
{
    scrub_pass *pass = &scrubs->passes[scrubs->kind];
    pass->key = scrubs->key;
    pass->cursor = *cursor;
    if (scrubs->is_last && !cursor->path[0])
        *pass = (scrub_pass){.ended_us = (uint64_t)pf_wall_us()};
}

static bool is_due(const host_scrubs *scrubs, pass_kind kind)
{
    const double rested = ((double)pf_wall_us() - (double)scrubs->passes[kind].ended_us) / 1e6;
    return rested < 0 || rested >= seconds_of(scrubs->host, rest_steps[kind]);
}

static sluice_status decode_pass(const cJSON *object, scrub_pass *ret_pass)
{
    const char *path = NULL;
    PF_TRY(st_json_get_id(object, "key", &ret_pass->key, NULL));
    PF_TRY(st_json_get_text(object, "path", &path, NULL));
    PF_TRY(st_json_get_u64(object, "offset", &ret_pass->cursor.offset, NULL));
    (void)snprintf(ret_pass->cursor.path, sizeof ret_pass->cursor.path, "%s", path);
    return st_json_get_u64(object, "ended", &ret_pass->ended_us, NULL);
}

static void load_passes(host_scrubs *scrubs)
{
    pf_buffer text = {0};
    cJSON *document = NULL;
    if (scrubs->host->catalog &&
        host_entry_read(scrubs->host->catalog, PROGRESS, PROGRESS_MAX, &text, NULL) == SLUICE_OK && text.length > 0 &&
        st_json_parse(text.data, text.length, &document, NULL) == SLUICE_OK)
        for (unsigned kind = 0; kind < PASSES; kind++)
            if (decode_pass(st_json_field(document, pass_names[kind]), &scrubs->passes[kind]) != SLUICE_OK)
                scrubs->passes[kind] = (scrub_pass){0};
    st_json_free(document);
    pf_buffer_free(&text);
}

/* ---- in the child ---- */

static sluice_status store_passes(const host_scrubs *scrubs, pf_volume *catalog, sluice_error *err)
{
    pf_buffer text = {0};
    st_json json;
    st_json_begin(&json, &text);
    st_json_object(&json);
    for (unsigned kind = 0; kind < PASSES; kind++) {
        const scrub_pass *pass = &scrubs->passes[kind];
        op_put_object(&json, pass_names[kind]);
        st_json_name(&json, "key");
        st_json_id(&json, &pass->key);
        op_put_text(&json, "path", pass->cursor.path);
        st_json_name(&json, "offset");
        st_json_u64(&json, pass->cursor.offset);
        st_json_name(&json, "ended");
        st_json_u64(&json, pass->ended_us);
        st_json_object_end(&json);
    }
    st_json_object_end(&json);
    sluice_status status = st_json_end(&json, true, err);
    if (status == SLUICE_OK)
        status = host_entry_write(catalog, PROGRESS, &text, err);
    pf_buffer_free(&text);
    return status;
}

/* A host that has yet to make its first backup has nothing to check, and *ret_exists is false. */
static sluice_status open_archive(const host_server *host, host_transfer *transfer, bool *ret_exists, sluice_error *err)
{
    const bool is_continuous = host->config.backup.lag_ms > 0;
    const sluice_status status = host_join_own_archive(transfer, err);
    *ret_exists = status != SLUICE_NOT_FOUND || is_continuous || host->backups.last.time_us != 0;
    if (!*ret_exists) {
        pf_error_clear(err);
        return SLUICE_OK;
    }
    PF_TRY(status);
    if (is_continuous && transfer->archive.writer.term == 0)
        return host_fail_lost_head(err);
    return host_destination_check_release(&transfer->config, &transfer->archive, err);
}

static sluice_status check_key(const host_scrubs *scrubs, host_transfer *transfer, host_scrub_report *report,
                               sluice_error *err)
{
    const uint64_t slice = 1 + transfer->config.backup.scrub_requests / 20;
    const uint64_t budget = scrubs->kind != READING ? 0 : slice < SLICE_MAX ? slice : SLICE_MAX;
    char key[PF_ID_TEXT];
    bool exists = false;
    const sluice_status status = open_archive(scrubs->host, transfer, &exists, err);
    report->lacks_archive = status != SLUICE_OK;
    if (status != SLUICE_OK || !exists)
        return status;
    if (pf_id_equal(&scrubs->passes[scrubs->kind].key, &scrubs->key))
        report->cursor = scrubs->passes[scrubs->kind].cursor;
    pf_id_text(&scrubs->key, key);
    return host_scrub_key(transfer, find_checked_graph(scrubs), key, budget, report, err);
}

static void run_check(host_server *host, void *context, void *shared)
{
    host_scrubs *scrubs = context;
    check_result *result = shared;
    host_transfer transfer = {.config = host->config};
    sluice_error error = {0};
    PF_ALWAYS(host->role == HOST_PRIMARY);
    result->status = check_key(scrubs, &transfer, &result->report, &error);
    result->report.cost += transfer.archive.objects ? pf_objects_counts(transfer.archive.objects).tries : 2;
    result->finished = true;
    advance_pass(scrubs, &result->report.cursor);
    if (result->status == SLUICE_OK && transfer.catalog && store_passes(scrubs, transfer.catalog, &error) != SLUICE_OK)
        host_log("warn", "scrub-not-kept", "code=%s", sluice_status_name(error.code));
    host_transfer_leave(&transfer);
}

/* ---- in the supervisor ---- */

static void apply_report(host_scrubs *scrubs, host_graph *graph, const host_scrub_report *report, bool is_complete)
{
    const bool has_damaged_record =
        report->lacks_record ? !graph->copy.failed : report->has_other_entry && graph->copy.changes == scrubs->copied;
    if (has_damaged_record) {
        host_log_repair(graph, "record");
        scrubs->host->scrubbed.repairs++;
    }
    if (!scrubs->host->config.backup.lag_ms) {
        scrubs->backup_ended_us = scrubs->host->backups.ended_us;
        scrubs->needs_backup = report->needs_round;
        scrubs->lacks_destination = report->lacks_archive;
    } else if (report->has_other_entry || report->needs_round) {
        host_follow_recopy(graph);
        scrubs->awaited = graph->copy.changes;
    }
    if (is_complete)
        graph->copy.damage = report->damage;
}

static void finish_check(host_scrubs *scrubs, const host_scrub_report *report, sluice_status status)
{
    host_server *host = scrubs->host;
    host_graph *graph = find_checked_graph(scrubs);
    unsigned *failures = &scrubs->failures[scrubs->kind];
    if (graph) {
        apply_report(scrubs, graph, report, status == SLUICE_OK);
        host->scrubbed.failures += status != SLUICE_OK;
        if (status != SLUICE_OK && *failures == 0)
            host_log("warn", "scrub-failed", "graph=%u code=%s", graph->number, sluice_status_name(status));
    }
    *failures = status == SLUICE_OK ? 0 : *failures + 1;
    if (scrubs->kind != READING || *failures % TRIES == 0)
        advance_pass(scrubs, status == SLUICE_OK ? &report->cursor : &(co_scrub_cursor){0});
    if (scrubs->kind == READING && status == SLUICE_OK)
        host->scrubbed.completed_us = (int64_t)scrubs->passes[READING].ended_us;
    scrubs->owed = report->cost > 0 ? report->cost : START_STEPS; /* a child that died has not counted */
    scrubs->lead += scrubs->kind == READING ? (int64_t)scrubs->owed : -(int64_t)scrubs->owed;
    scrubs->checked_ns = pf_monotonic_ns();
    host->scrubbed.requests += report->cost;
    host->scrubbed.repairs += report->repairs;
}

static bool start_check(host_scrubs *scrubs, pass_kind kind)
{
    scrub_pass *pass = &scrubs->passes[kind];
    const host_graph *graph = find_graph(scrubs->host, &pass->key, pass->cursor.path[0] != '\0', kind == OUT_OF_TURN);
    if (!graph) {
        if (find_graph(scrubs->host, &(pf_id){0}, false, false)) /* its last graphs were removed */
            *pass = (scrub_pass){.ended_us = pass->ended_us};
        return false;
    }
    scrubs->kind = kind;
    scrubs->awaited = 0;
    scrubs->key = key_of(scrubs->host, graph);
    scrubs->copied = graph->copy.copied;
    scrubs->is_last = !find_graph(scrubs->host, &scrubs->key, false, kind == OUT_OF_TURN);
    const sluice_status status =
        host_child_start(scrubs->host, &scrubs->child, run_check, scrubs, sizeof(check_result), NULL);
    if (status != SLUICE_OK)
        finish_check(scrubs, &(host_scrub_report){0}, status);
    return true;
}

/* Until that round, a check would find the same damage again. */
static bool awaits_round(const host_scrubs *scrubs)
{
    const host_graph *graph = scrubs->awaited ? find_checked_graph(scrubs) : NULL;
    return graph && !graph->copy.failed && graph->copy.copied < scrubs->awaited &&
           graph->copy.changes >= scrubs->awaited;
}

bool host_scrubs_need_backup(const host_server *host)
{
    return host->scrubs && host->scrubs->needs_backup && host->scrubs->backup_ended_us == host->backups.ended_us;
}

bool host_scrubs_lack_destination(const host_server *host)
{
    return host->scrubs && host->scrubs->lacks_destination && host->scrubs->backup_ended_us == host->backups.ended_us;
}

static void start_next_check(host_scrubs *scrubs)
{
    const host_server *host = scrubs->host;
    const bool lists = is_due(scrubs, LISTING), reads = is_due(scrubs, READING);
    if (!host->config.backup.lag_ms && (host->backups.child.is_running || host_scrubs_need_backup(host)))
        return;
    if (awaits_round(scrubs) || (scrubs->kind != OUT_OF_TURN && start_check(scrubs, OUT_OF_TURN)))
        return;
    if (!lists || !reads) /* a pass that rests saves nothing up */
        scrubs->lead = 0;
    if (lists || reads)
        (void)start_check(scrubs, lists && scrubs->lead >= 0 ? LISTING : READING);
}

bool host_scrubs_are_busy(const host_server *host)
{
    return host->scrubs && host->scrubs->child.is_running;
}

void host_scrubs_tick(host_server *host, int64_t now)
{
    if (host->role != HOST_PRIMARY || host->draining || !host->config.backup.destination ||
        !host->config.backup.scrub_requests) {
        host_scrubs_stop(host);
        return;
    }
    if (!host->scrubs) {
        if (PF_NEW(host->scrubs, 1, NULL) != SLUICE_OK) /* the next tick tries again */
            return;
        *host->scrubs = (host_scrubs){.host = host, .checked_ns = now, .owed = START_STEPS};
        load_passes(host->scrubs);
        host->scrubbed.completed_us = (int64_t)host->scrubs->passes[READING].ended_us;
    }
    host_scrubs *scrubs = host->scrubs;
    if (co_background_await(&scrubs->child, PF_AT_ONCE)) {
        const check_result *result = scrubs->child.results.address;
        finish_check(scrubs, &result->report, result->finished ? result->status : SLUICE_INTERNAL);
        co_background_end(&scrubs->child);
    } else if (!scrubs->child.is_running &&
               (double)pf_schedule_between(scrubs->checked_ns, now) / 1e9 >= seconds_of(host, scrubs->owed)) {
        start_next_check(scrubs);
    }
}

/* The child may have cleared a copy, which only a round writes again. */
static void interrupt_check(host_scrubs *scrubs)
{
    const check_result *result = scrubs->child.results.address;
    pf_child_kill(&scrubs->child.child);
    (void)co_background_await(&scrubs->child, PF_FOREVER); /* it cannot survive */
    host_graph *graph = scrubs->host->follow && scrubs->host->role == HOST_PRIMARY ? find_checked_graph(scrubs) : NULL;
    if (graph && host_follow_key(graph) && result->report.needs_round)
        host_follow_recopy(graph);
}

void host_scrubs_stop(host_server *host)
{
    if (!host->scrubs)
        return;
    if (host->scrubs->child.is_running)
        interrupt_check(host->scrubs);
    co_background_end(&host->scrubs->child);
    free(host->scrubs);
    host->scrubs = NULL;
    for (host_graph *graph = host->graphs; graph; graph = graph->next)
        graph->copy.damage = (host_damage){0};
}
