/*
 * When a graph is looked after next, kept over the end of the supervisor (see host/base/host.h).
 *
 * cache/maintenance says by the wall clock when the next round is due, and how many rounds in a row have failed, so
 * that neither a pause nor a back-off begins anew with each start. It is a hint like all of cache/: one that is
 * missing, torn or not believable (a clock that was set) costs one pause, and nothing else. Never synced. A guest keeps none.
 */
#include "host/scheduler/scheduler.h"
#include "store/format/document.h"

#define SCHEDULE_FILE   "cache/maintenance"
#define SCHEDULE_FORMAT "sluice-maintenance/1"
#define SCHEDULE_MAX    4096u
#define FAILURES_MAX    64u
#define PAUSE_MAX_S     86400u /* of failures; never less than the configured one */

void host_schedule_keep(host_graph *graph)
{
    host_maintenance *own = &graph->maintenance;
    int64_t due_us = pf_wall_us() + (own->next_ns - pf_schedule_ns()) / 1000;
    pf_buffer text = {0};
    pf_file *file = NULL;
    st_json json;
    if (!graph->volume)
        return;
    st_json_begin(&json, &text);
    st_json_object(&json);
    st_json_name(&json, "format");
    st_json_text(&json, SCHEDULE_FORMAT);
    st_json_name(&json, "due");
    st_json_u64(&json, (uint64_t)due_us);
    st_json_name(&json, "failures");
    st_json_u64(&json, own->failures);
    st_json_object_end(&json);
    (void)pf_remove(graph->volume, SCHEDULE_FILE, NULL);
    sluice_status status = st_json_end(&json, true, NULL);
    if (status == SLUICE_OK)
        status = pf_create(graph->volume, SCHEDULE_FILE, &file, NULL);
    if (status == SLUICE_OK)
        status = pf_write(file, 0, text.data, text.length, NULL);
    (void)pf_close(file, NULL);
    if (status != SLUICE_OK) /* no half of it; then a start in between costs one pause */
        (void)pf_remove(graph->volume, SCHEDULE_FILE, NULL);
    if (status != SLUICE_OK && !own->not_kept)
        host_log("warn", "maintenance-not-kept", "graph=%u code=%s", graph->number, sluice_status_name(status));
    own->not_kept = status != SLUICE_OK;
    pf_buffer_free(&text);
}

void host_schedule_forget(const host_graph *graph)
{
    (void)pf_remove(graph->volume, SCHEDULE_FILE, NULL);
}

static sluice_status read_schedule(const host_graph *graph, uint64_t *ret_due_us, uint64_t *ret_failures)
{
    pf_buffer text = {0};
    cJSON *document = NULL;
    sluice_status status;
    PF_GOTO(status, done, st_document_read(graph->volume, SCHEDULE_FILE, SCHEDULE_MAX, &text, NULL));
    PF_GOTO(status, done, st_json_parse(text.data, text.length, &document, NULL));
    PF_GOTO(status, done, st_json_check_format(document, SCHEDULE_FORMAT, NULL));
    PF_GOTO(status, done, st_json_get_u64(document, "due", ret_due_us, NULL));
    status = st_json_get_u64(document, "failures", ret_failures, NULL);
done:
    st_json_free(document);
    pf_buffer_free(&text);
    return status;
}

bool host_schedule_read(host_graph *graph)
{
    host_maintenance *own = &graph->maintenance;
    uint64_t due_us = 0, failures = 0, now_us = (uint64_t)pf_wall_us();
    if (!graph->volume || read_schedule(graph, &due_us, &failures) != SLUICE_OK)
        return false;
    own->failures = (unsigned)(failures < FAILURES_MAX ? failures : FAILURES_MAX);
    uint64_t pause_us = host_maintenance_pause(graph) * 1000000;
    uint64_t left_us = due_us <= now_us ? 0 : due_us - now_us < pause_us ? due_us - now_us : pause_us;
    own->next_ns = pf_schedule_ns() + (int64_t)left_us * 1000;
    return true;
}

uint64_t host_maintenance_pause(const host_graph *graph)
{
    uint64_t pause = graph->config.maintenance.every_seconds;
    for (unsigned i = 0; i < graph->maintenance.failures && pause < PAUSE_MAX_S; i++)
        pause = pause * 2 < PAUSE_MAX_S ? pause * 2 : PAUSE_MAX_S;
    return pause;
}
