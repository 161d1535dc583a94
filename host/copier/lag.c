/* See host/copier/lag.h. */
#include "host/copier/lag.h"
#include "host/backup/archive.h"
#include "host/copier/child.h"
#include "host/disk/revision_file.h"
#include "host/scheduler/scheduler.h"
#include "store/fragment/table_files.h"
#include "store/log/horizon.h"
#include "store/state/state.h"

#define NOTE    "cache/round" /* the time, and then its complement */
#define LATE_NS INT64_C(500000000)

enum { ON_TIME, LATE, FAILING }; /* a graph is dated once with each urgency but the first */

typedef struct dated_graph {
    uint32_t number;
    uint64_t copied;   /* a later round voids the result */
    int64_t oldest_us; /* 0: no uncopied commit is known */
} dated_graph;

typedef struct host_dating {
    co_background child; /* with a dated_graph for each graph that was due */
    size_t count;
} host_dating;

/* A round must also succeed on a full disk, so it does not depend on its note. */
void host_lag_note_round(const char *path, int64_t time_us)
{
    const int64_t note[2] = {time_us, ~time_us};
    pf_volume *volume = NULL;
    pf_file *file = NULL;
    if (pf_volume_open(path, PF_WRITE, &volume, NULL) != SLUICE_OK)
        return;
    if (pf_open(volume, NOTE, PF_WRITE, &file, NULL) == SLUICE_OK ||
        (st_directory_make(volume, "cache", NULL) == SLUICE_OK && pf_create(volume, NOTE, &file, NULL) == SLUICE_OK))
        (void)pf_write(file, 0, note, sizeof note, NULL);
    (void)pf_close(file, NULL);
    pf_volume_close(volume);
}

static unsigned urgency_of(const host_server *host, const host_graph *graph, int64_t now)
{
    const host_copy *copy = &graph->copy;
    if (!copy->followed || !copy->behind_since_ns || !host_graph_is_served(graph))
        return ON_TIME;
    if (copy->failed || (host->copy_error.code != SLUICE_OK && copy->copied == 0))
        return FAILING;
    const int64_t allowed_ns = copy->copied == 0 ? 0 : (int64_t)host->config.backup.lag_ms * 1000000;
    return now - copy->behind_since_ns > allowed_ns + LATE_NS ? LATE : ON_TIME;
}

/* ---- in the child ---- */

typedef struct commit_search {
    st_graph *graph;
    int64_t copied_us, oldest_us;
} commit_search;

static sluice_status search_generation(commit_search *search, st_log *log, uint64_t number, bool *ret_copied,
                                       sluice_error *err)
{
    st_record record = {0};
    st_generation generation = {0};
    const sluice_status status = st_generation_read(log, number, &record, &generation, err);
    for (uint32_t i = 0; status == SLUICE_OK && i < generation.commit_count; i++) {
        const int64_t time_us = generation.commits[i].time_us;
        *ret_copied = time_us <= search->copied_us;
        if (!*ret_copied && (search->oldest_us == 0 || time_us < search->oldest_us))
            search->oldest_us = time_us;
    }
    st_generation_free(&generation);
    st_record_free(&record);
    return status;
}

static sluice_status search_branch(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    commit_search *search = context;
    st_log *log = NULL;
    bool copied = false;
    if (!name)
        return pf_fail(err, SLUICE_CORRUPT, "a branch ref cannot be read");
    PF_TRY(st_graph_log(search->graph, incarnation, &log, err));
    for (uint64_t number = st_log_end(log).number; !copied && number >= st_log_horizon(log); number--)
        PF_TRY(search_generation(search, log, number, &copied, err));
    return SLUICE_OK;
}

static bool read_note(pf_volume *volume, int64_t *ret_time_us)
{
    int64_t note[2] = {0};
    pf_file *file = NULL;
    const bool is_valid = pf_open(volume, NOTE, PF_READ, &file, NULL) == SLUICE_OK &&
                          pf_read_exact(file, 0, note, sizeof note, NULL) == SLUICE_OK && note[0] > 0 &&
                          note[0] == ~note[1];
    (void)pf_close(file, NULL); /* only read */
    *ret_time_us = is_valid ? note[0] : 0;
    return is_valid;
}

/* A created graph gets its first revision with its first copy. */
static bool was_never_copied(const host_server *host, const host_graph *graph)
{
    pf_volume *catalog = NULL;
    host_revision_note note;
    if (!graph->created || pf_volume_open(host->config.directory, PF_READ, &catalog, NULL) != SLUICE_OK)
        return false;
    const sluice_status status = host_revision_file_read(catalog, host_catalog_id(graph), &note, NULL);
    pf_volume_close(catalog);
    return status == SLUICE_OK && host_revision_note_is_zero(&note);
}

/* The first copy of an old graph is not late, so all of its commits count only if that copy fails. */
static int64_t find_oldest_commit(const host_server *host, const host_graph *graph, unsigned urgency)
{
    commit_search search = {0};
    sluice_error error = {0};
    sluice_status status = st_graph_open(graph->config.path, PF_READ, &search.graph, &error);
    if (status == SLUICE_OK && (read_note(st_graph_volume(search.graph), &search.copied_us) ||
                                (urgency == FAILING && was_never_copied(host, graph))))
        status = st_ref_list(search.graph, search_branch, &search, &error);
    if (status != SLUICE_OK)
        host_log("warn", "lag-not-known", "graph=%u code=%s", graph->number, sluice_status_name(status));
    st_graph_close(search.graph);
    return search.oldest_us;
}

static void date_graphs(host_server *host, void *context, void *results)
{
    const int64_t *now = context;
    dated_graph *next = results;
    for (const host_graph *graph = host->graphs; graph; graph = graph->next) {
        const unsigned urgency = urgency_of(host, graph, *now);
        if (urgency > graph->copy.dated)
            *next++ = (dated_graph){graph->number, graph->copy.copied, find_oldest_commit(host, graph, urgency)};
    }
}

/* ---- in the supervisor ---- */

static void apply_result(host_server *host, const dated_graph *result)
{
    const int64_t age_us = pf_wall_us() - result->oldest_us;
    if (result->oldest_us <= 0 || age_us <= 0)
        return;
    const int64_t since_ns = (pf_monotonic_ns() - age_us * 1000) | 1; /* negative after a reboot, but never 0 */
    for (host_graph *graph = host->graphs; graph; graph = graph->next)
        if (graph->number == result->number && graph->copy.copied == result->copied &&
            since_ns < graph->copy.behind_since_ns)
            graph->copy.behind_since_ns = since_ns;
}

/* If no child can start, the graphs stay due. */
static void start_child(host_server *host)
{
    int64_t now = pf_monotonic_ns();
    size_t count = 0;
    for (const host_graph *graph = host->graphs; graph; graph = graph->next)
        count += urgency_of(host, graph, now) > graph->copy.dated;
    if (count == 0 || (!host->dating && PF_NEW(host->dating, 1, NULL) != SLUICE_OK))
        return;
    if (host_child_start(host, &host->dating->child, date_graphs, &now, count * sizeof(dated_graph), NULL) != SLUICE_OK)
        return;
    host->dating->count = count;
    for (host_graph *graph = host->graphs; graph; graph = graph->next)
        if (urgency_of(host, graph, now) > graph->copy.dated)
            graph->copy.dated = urgency_of(host, graph, now);
}

void host_lag_tick(host_server *host)
{
    host_dating *dating = host->dating;
    if (dating && co_background_await(&dating->child, PF_AT_ONCE)) {
        for (size_t i = 0; i < dating->count; i++)
            apply_result(host, (const dated_graph *)dating->child.results.address + i);
        co_background_end(&dating->child);
    }
    if (host->role != HOST_STANDBY && host->config.backup.lag_ms && !host->draining &&
        !(dating && dating->child.is_running))
        start_child(host);
}

bool host_lag_is_busy(const host_server *host)
{
    return host->dating && host->dating->child.is_running;
}

void host_lag_stop(host_server *host)
{
    if (host->dating)
        co_background_end(&host->dating->child);
    free(host->dating);
    host->dating = NULL;
}
