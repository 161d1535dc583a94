/*
 * Which jobs have not ended, kept over the end of the supervisor (see host/base/host.h).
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
#include "store/format/document.h"
#include <string.h>

#define LEDGER_FILE "cache/jobs"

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
    if (status == SLUICE_OK && job->record.length > HOST_SLOT_BYTES) { /* reported, its outcome unknown */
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
    uint8_t slot[HOST_SLOT_BYTES] = {0};
    uint32_t number = 0;
    while (number < HOST_LEDGER_SLOTS && graph->ledger_used[number])
        number++;
    if (!graph->ledger || job->record.length == 0 || number == HOST_LEDGER_SLOTS)
        return;
    memcpy(slot, job->record.data, job->record.length);
    bool kept = pf_write(graph->ledger, (uint64_t)number * HOST_SLOT_BYTES, slot, sizeof slot, NULL) == SLUICE_OK;
    tell_kept(graph, kept);
    if (!kept) { /* a part of it may be there */
        (void)pf_write(graph->ledger, (uint64_t)number * HOST_SLOT_BYTES, "", 1, NULL);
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
        (void)pf_write(graph->ledger, (uint64_t)(job->ledger_slot - 1) * HOST_SLOT_BYTES, "", 1, NULL);
    graph->ledger_used[job->ledger_slot - 1] = false;
    job->ledger_slot = 0;
}

/* ---- after a start ---- */

void host_ledger_open(host_graph *graph, pf_buffer *kept)
{
    (void)st_document_read(graph->volume, LEDGER_FILE, (size_t)HOST_LEDGER_SLOTS * HOST_SLOT_BYTES, kept, NULL);
    (void)pf_remove(graph->volume, LEDGER_FILE, NULL);
    if (pf_create(graph->volume, LEDGER_FILE, &graph->ledger, NULL) != SLUICE_OK)
        graph->ledger = NULL; /* then what is admitted now is not reported later */
    graph->notes_kept = true;
    tell_kept(graph, graph->ledger != NULL);
}

void host_ledger_close(host_graph *graph)
{
    (void)pf_close(graph->ledger, NULL);
    graph->ledger = NULL;
}
