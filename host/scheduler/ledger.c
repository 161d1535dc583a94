/*
 * Which jobs have not ended, kept over the end of the supervisor (see host/host.h).
 *
 * cache/jobs of a graph has a slot for each: filled when the job is admitted, and emptied when it has ended. The next
 * supervisor finds what a killed one left there and reports it: such a job has failed, and one more process settles
 * what its own processes left and looks whether it had committed, as for any job whose processes died. So `jobs` and
 * `watch` know it by its id, and nobody has to guess; the same operation id tells the same. Nothing is run again by
 * itself: inputs were descriptors of clients that have seen their connection end.
 *
 * Never synced: a loss of power ends the clients, too. Like all of cache/ it may be missing or damaged, and then less
 * is reported. A slot is written whole, by one call. Jobs that only read are not kept.
 */
#include "host/scheduler/scheduler.h"
#include "host/socket/socket.h"
#include "ops/query/statement.h"
#include "store/format/document.h"
#include <stdlib.h>
#include <string.h>

#define LEDGER_FILE "cache/jobs"
#define LEDGER_SLOT 1024u

/* What it takes to find the job's commit. `params` NULL: nothing, as empty words. */
static void put_params(st_json *json, const st_node *params)
{
    static const char *const kept[] = {"branch", "into", "op_id"};
    const st_node *words = op_member(params, "words");
    if (!params) {
        op_put_json(json, "words", "[]");
    } else if (words) {
        st_json_name(json, "words");
        op_put_node(json, words);
    } else {
        op_put_text(json, "operation", op_member_text(params, "operation"));
        op_put_object(json, "request");
        for (size_t i = 0; i < sizeof kept / sizeof *kept; i++) {
            const char *text = op_member_text(op_member(params, "request"), kept[i]);
            if (text)
                op_put_text(json, kept[i], text);
        }
        st_json_object_end(json);
    }
}

static sluice_status put_record(const host_job *job, const st_node *params, pf_buffer *record)
{
    st_json json;
    st_json_begin(&json, record);
    st_json_object(&json);
    st_json_name(&json, "job");
    st_json_id(&json, &job->id);
    st_json_name(&json, "operation");
    st_json_id(&json, &job->operation);
    st_json_name(&json, "user");
    st_json_unsigned(&json, job->user);
    st_json_name(&json, "command");
    st_json_text(&json, job->command->name);
    op_put_object(&json, "params");
    put_params(&json, params);
    st_json_object_end(&json);
    st_json_object_end(&json);
    return st_json_end(&json, true, NULL);
}

void host_ledger_describe(host_job *job, const st_node *params)
{
    if (job->reads || (job->lane == HOST_SMALL && !job->commits))
        return;
    sluice_status status = put_record(job, params, &job->record);
    if (status == SLUICE_OK && job->record.length > LEDGER_SLOT) { /* reported, its outcome unknown */
        job->record.length = 0;
        status = put_record(job, NULL, &job->record);
    }
    if (status != SLUICE_OK)
        pf_buffer_free(&job->record);
}

/* Said once, until one is kept again: the jobs go on, and the next supervisor reports less. */
static void tell_kept(host_graph *graph, bool kept)
{
    if (kept == graph->notes_kept)
        return;
    graph->notes_kept = kept;
    host_log(kept ? "info" : "warn", kept ? "jobs-kept-again" : "jobs-not-kept", "graph=%u", graph->number);
}

void host_ledger_note(host_job *job)
{
    host_graph *graph = job->graph;
    uint8_t slot[LEDGER_SLOT] = {0};
    uint32_t number = 0;
    while (number < HOST_LEDGER_SLOTS && graph->ledger_used[number])
        number++;
    if (!graph->ledger || job->record.length == 0 || number == HOST_LEDGER_SLOTS)
        return;
    memcpy(slot, job->record.data, job->record.length);
    bool kept = pf_write(graph->ledger, (uint64_t)number * LEDGER_SLOT, slot, sizeof slot, NULL) == SLUICE_OK;
    tell_kept(graph, kept);
    if (!kept) { /* a part of it may be there */
        (void)pf_write(graph->ledger, (uint64_t)number * LEDGER_SLOT, "", 1, NULL);
        return;
    }
    graph->ledger_used[number] = true;
    job->ledger_slot = number + 1;
}

void host_ledger_drop(host_job *job)
{
    host_graph *graph = job->graph;
    if (job->ledger_slot == 0)
        return;
    if (graph->ledger) /* it may have been lost with a cache */
        (void)pf_write(graph->ledger, (uint64_t)(job->ledger_slot - 1) * LEDGER_SLOT, "", 1, NULL);
    graph->ledger_used[job->ledger_slot - 1] = false;
    job->ledger_slot = 0;
}

/* ---- after a start ---- */

static bool read_id(const st_node *root, const char *name, pf_id *ret_id)
{
    const st_node *node = st_node_member(root, name);
    return node && node->kind == ST_NODE_STRING && pf_id_parse(node->text, ret_id);
}

static bool fill(host_job *job, const st_node *root)
{
    job->command = host_find_operation(op_member_text(root, "command"), op_member(root, "params"));
    if (job->command == &op_query_def) /* only writes are recorded, but without their statements */
        job->command = &op_query_write_def;
    job->user = (uint32_t)op_member_number(root, "user");
    return job->command && op_member_text(root, "user") && read_id(root, "job", &job->id) &&
           read_id(root, "operation", &job->operation);
}

/* NULL: not one that could be believed. */
static host_job *read_record(host_graph *graph, const char *text, size_t length)
{
    st_tree *tree = NULL;
    const char *problem = NULL;
    uint64_t line = 0;
    host_job *job = calloc(1, sizeof *job);
    if (!job)
        return NULL;
    job->line = strndup(text, length);
    job->length = length;
    bool good = job->line && pf_buffer_append(&job->record, text, length, NULL) == SLUICE_OK &&
                st_tree_parse(text, length, HOST_NODES_MAX, &tree, &problem, &line, NULL) == SLUICE_OK &&
                fill(job, st_tree_root(tree));
    st_tree_free(tree);
    if (!good) {
        host_job_free(job);
        return NULL;
    }
    (void)pf_fail(&job->failed, SLUICE_IO, "the supervisor exited before the job finished");
    job->failed.committed = job->failed.acknowledged = SLUICE_UNKNOWN;
    pf_hint(&job->failed, "retry with this operation id to learn the outcome");
    job->graph = graph;
    job->lane = HOST_POOL;
    job->workers = 1;
    job->reads = true; /* it changes nothing, it looks */
    job->fates = 1;
    job->start_by_ns = job->end_by_ns = INT64_MAX;
    return job;
}

void host_ledger_open(host_server *host, host_graph *graph)
{
    pf_buffer kept = {0};
    uint32_t found = 0;
    (void)st_document_read(graph->volume, LEDGER_FILE, (size_t)HOST_LEDGER_SLOTS * LEDGER_SLOT, &kept, NULL);
    (void)pf_remove(graph->volume, LEDGER_FILE, NULL);
    if (pf_create(graph->volume, LEDGER_FILE, &graph->ledger, NULL) != SLUICE_OK)
        graph->ledger = NULL; /* then what is admitted now is not reported later */
    graph->notes_kept = true;
    tell_kept(graph, graph->ledger != NULL);
    for (size_t at = 0; at < kept.length; at += LEDGER_SLOT) {
        size_t room = kept.length - at < LEDGER_SLOT ? kept.length - at : LEDGER_SLOT;
        const uint8_t *end = kept.data[at] == '{' ? memchr(kept.data + at, '\n', room) : NULL;
        host_job *job =
            end ? read_record(graph, (const char *)kept.data + at, (size_t)(end - (kept.data + at)) + 1) : NULL;
        if (!job)
            continue;
        found++;
        host_job_add(host, job);
    }
    if (found > 0)
        host_log("warn", "jobs-interrupted", "graph=%u jobs=%u", graph->number, found);
    pf_buffer_free(&kept);
}

void host_ledger_close(host_graph *graph)
{
    (void)pf_close(graph->ledger, NULL);
    graph->ledger = NULL;
}
