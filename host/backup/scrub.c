/* See host/backup/scrub.h. */
#include "host/backup/scrub.h"
#include "host/disk/entry.h"
#include "host/disk/pending.h"
#include "platform/check.h"

#define LOGGED_MAX 20u /* files of one check, of each outcome */

typedef struct key_check {
    host_transfer *transfer;
    const host_graph *graph;
    const char *key;
    host_scrub_report *report;
} key_check;

/* Paths within a graph consist of ids, so they may be logged. */
void host_log_repair(const host_graph *graph, const char *file)
{
    host_log("warn", "copy-repaired", "graph=%u file=%s", graph->number, file);
}

static void report_file(void *context, const char *path, const sluice_error *cause)
{
    const key_check *check = context;
    if (!cause && check->report->repairs++ < LOGGED_MAX)
        host_log_repair(check->graph, path);
    if (cause && check->report->damage.files++ < LOGGED_MAX && check->graph->copy.damage.files == 0)
        host_log("error", "copy-not-repaired", "graph=%u file=%s code=%s message=\"%s\"", check->graph->number, path,
                 sluice_status_name(cause->code), cause->message);
}

/* The round's tidying also finds a file that gc has erased while it was being written again. */
static sluice_status permit_write(void *context, sluice_error *err)
{
    const key_check *check = context;
    check->report->needs_round = true;
    return host_archive_check_writer(&check->transfer->archive, err);
}

static sluice_status compare_entry(const key_check *check, const host_record *record, sluice_error *err)
{
    pf_buffer entry = {0};
    const sluice_status status =
        check->graph->created ? host_entry_read(check->transfer->catalog, check->key, HOST_ENTRY_MAX, &entry, err)
                              : host_document_encode(check->graph->config.name, NULL, NULL, &entry, err);
    check->report->has_other_entry = status == SLUICE_OK && !host_entry_equal(&entry, &record->entry);
    pf_buffer_free(&entry);
    return status;
}

/* Under the lock, a graph that still has its entry has no removal in the archive. */
static sluice_status clear_copy(const key_check *check, const host_record *record, co_scrub *scrub, sluice_error *err)
{
    PF_TRY(host_verify_graph(scrub->source, err));
    PF_TRY(host_transfer_lock(check->transfer, check->key, err));
    sluice_status status = compare_entry(check, record, err);
    if (status == SLUICE_OK)
        status = co_scrub_clear(scrub, err);
    host_transfer_unlock(check->transfer, check->key);
    return status;
}

static sluice_status check_copy(key_check *check, const host_record *record, co_scrub *scrub, sluice_error *err)
{
    host_scrub_report *report = check->report;
    sluice_error cause = {0};
    PF_TRY(compare_entry(check, record, err));
    PF_TRY(co_scrub_check(scrub, err));
    if (scrub->is_broken) {
        cause.code = clear_copy(check, record, scrub, &cause);
        if (cause.code != SLUICE_OK)
            scrub->cursor = (co_scrub_cursor){0}; /* else this graph would keep the others from being read */
    }
    if (scrub->is_broken || scrub->lacks_claim) {
        report->needs_round |= cause.code == SLUICE_OK;
        report_file(check, scrub->is_broken ? "metadata" : "CLAIM", cause.code == SLUICE_OK ? NULL : &cause);
    }
    report->cursor = scrub->cursor;
    report->damage.path_hash = scrub->unrepaired.path_hash;
    report->damage.offset = scrub->unrepaired.offset;
    return SLUICE_OK;
}

/* A sweep may have deleted the copy of a removed graph while one of its files was on its way. */
static sluice_status delete_if_swept(const key_check *check, sluice_error *err)
{
    host_transfer *transfer = check->transfer;
    host_record record = {0};
    bool removed = false;
    sluice_status status;
    PF_TRY(host_transfer_lock(transfer, check->key, err));
    PF_GOTO(status, done, host_entry_was_removed(transfer->catalog, check->key, &removed, err));
    if (removed && (status = host_record_read(&transfer->archive, check->key, &record, err)) == SLUICE_NOT_FOUND) {
        pf_error_clear(err);
        status = host_record_delete(&transfer->archive, &record, err);
    }
done:
    host_transfer_unlock(transfer, check->key);
    pf_buffer_free(&record.entry);
    return status;
}

/* A round replaces a lost or damaged record, but only after it has written the copy. */
static bool blocks_rounds(const host_graph *graph, const char *copy)
{
    st_graph *opened = NULL;
    const bool is_damaged = graph->copy.failed && op_graph_open(copy, PF_READ, &opened, NULL) == SLUICE_CORRUPT;
    st_graph_close(opened);
    return is_damaged;
}

sluice_status host_scrub_key(host_transfer *transfer, const host_graph *graph, const char *key, uint64_t budget,
                             host_scrub_report *report, sluice_error *err)
{
    key_check check = {transfer, graph, key, report};
    host_record record;
    host_pending pending;
    PF_TRY(host_pending_read(transfer->catalog, key, &pending, err));
    if (pending.marked) /* the supervisor skips such a graph too, since its files may be older than the copy */
        return host_pending_refuse(&pending, err);
    char *copy = host_archive_copy(&transfer->archive, key);
    if (!copy)
        return pf_fail_memory(err);
    PF_ALWAYS(transfer->archive.writer.term > 0 && !transfer->restores);
    sluice_status status = host_record_read(&transfer->archive, key, &record, err);
    co_scrub scrub = {.source = graph->config.path,
                      .copy = copy,
                      .term = transfer->archive.writer.term,
                      .min_term = record.min_term,
                      .owner = {permit_write, &check},
                      .report = report_file,
                      .budget = budget,
                      .cursor = report->cursor,
                      .recheck = {graph->copy.damage.path_hash, graph->copy.damage.offset}};
    report->cursor = (co_scrub_cursor){0};
    if (status == SLUICE_OK && record.state == HOST_COPIED) {
        status = check_copy(&check, &record, &scrub, err);
    } else if (status == SLUICE_NOT_FOUND || status == SLUICE_CORRUPT) {
        pf_error_clear(err);
        report->lacks_record = report->needs_round = true;
        status = blocks_rounds(graph, copy) ? check_copy(&check, &record, &scrub, err) : SLUICE_OK;
    }
    if (status == SLUICE_OK && report->repairs > 0 && graph->created)
        status = delete_if_swept(&check, err);
    report->cost += scrub.cost;
    pf_buffer_free(&record.entry);
    free(copy);
    return status;
}
