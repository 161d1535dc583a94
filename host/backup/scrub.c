/* See host/backup/scrub.h. */
#include "host/backup/scrub.h"
#include "host/disk/entry.h"
#include "host/disk/pending.h"
#include "platform/check.h"
#include "platform/s3/s3.h"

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

static bool is_continuous(const key_check *check)
{
    return check->transfer->config.backup.lag_ms > 0;
}

/* A backup would replace the state that the operator has chosen to keep. */
static sluice_status check_may_copy(const key_check *check, sluice_error *err)
{
    if (is_continuous(check) || check->transfer->config.backup.every_seconds > 0)
        return SLUICE_OK;
    return pf_fail(err, SLUICE_CORRUPT, "only a new backup repairs this, and backups run only on request");
}

/* The round's tidying also finds a file that gc has erased while it was being written again. */
static sluice_status permit_write(void *context, sluice_error *err)
{
    const key_check *check = context;
    check->report->needs_round |= is_continuous(check);
    return host_archive_check_writer(&check->transfer->archive, err);
}

static sluice_status compare_entry(const key_check *check, const host_record *record, sluice_error *err)
{
    pf_buffer entry = {0};
    const sluice_status status =
        check->graph->created ? host_entry_read(check->transfer->catalog, check->key, HOST_ENTRY_MAX, &entry, err)
                              : host_document_encode(check->graph->config.name, NULL, NULL, &entry, err);
    check->report->has_other_entry =
        status == SLUICE_OK && is_continuous(check) && !host_entry_equal(&entry, &record->entry);
    pf_buffer_free(&entry);
    return status;
}

/* Under the lock, a graph that still has its entry has no removal in the archive. */
static sluice_status clear_copy(const key_check *check, const host_record *record, co_scrub *scrub, sluice_error *err)
{
    PF_TRY(check_may_copy(check, err));
    pf_s3_use_profile(scrub->source_profile);
    sluice_status status = host_verify_graph(scrub->source, err);
    pf_s3_use_profile(NULL);
    PF_TRY(status);
    PF_TRY(host_transfer_lock(check->transfer, check->key, err));
    status = compare_entry(check, record, err);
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
    if (scrub->lacks_claim && !scrub->is_broken)
        cause.code = check_may_copy(check, &cause);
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

/* A graph that is newer than the last backup has neither a record nor a copy. The entry in a backup's record may be
 * outdated, so it is only parsed. */
static sluice_status check_backup(key_check *check, co_scrub *scrub, sluice_error *err)
{
    host_archive *archive = &check->transfer->archive;
    host_record record, later = {0};
    host_document document;
    st_graph *copy = NULL;
    sluice_error cause = {0};
    sluice_status status = host_record_load(archive, check->key, &record, &document, err);
    if (status == SLUICE_OK && record.state == HOST_COPIED) {
        scrub->min_term = record.min_term;
        status = check_copy(check, &record, scrub, err);
    } else if (status != SLUICE_OK &&
               (status == SLUICE_NOT_FOUND || status == SLUICE_CORRUPT || record.entry.length > 0)) {
        pf_error_clear(err);
        if (status != SLUICE_NOT_FOUND || op_graph_open(scrub->copy, PF_READ, &copy, NULL) == SLUICE_OK) {
            check->report->needs_round = check_may_copy(check, &cause) == SLUICE_OK;
            report_file(check, "record", check->report->needs_round ? NULL : &cause);
        }
        status = SLUICE_OK;
    }
    /* A concurrent backup removes the files of the state that was checked, and then writes the record. */
    if (status == SLUICE_OK && check->report->damage.files > 0 &&
        (status = host_transfer_lock(check->transfer, check->key, err)) == SLUICE_OK) {
        if (host_record_read(archive, check->key, &later, NULL) == SLUICE_OK && later.time_us != record.time_us)
            check->report->damage = (host_damage){0};
        host_transfer_unlock(check->transfer, check->key);
    }
    st_graph_close(copy);
    host_document_free(&document);
    pf_buffer_free(&record.entry);
    pf_buffer_free(&later.entry);
    return status;
}

static sluice_status check_continuous_copy(key_check *check, co_scrub *scrub, sluice_error *err)
{
    host_record record;
    PF_ALWAYS(scrub->term > 0);
    sluice_status status = host_record_read(&check->transfer->archive, check->key, &record, err);
    scrub->min_term = record.min_term;
    if (status == SLUICE_OK && record.state == HOST_COPIED) {
        status = check_copy(check, &record, scrub, err);
    } else if (status == SLUICE_NOT_FOUND || status == SLUICE_CORRUPT) {
        pf_error_clear(err);
        check->report->lacks_record = check->report->needs_round = true;
        status = blocks_rounds(check->graph, scrub->copy) ? check_copy(check, &record, scrub, err) : SLUICE_OK;
    }
    pf_buffer_free(&record.entry);
    return status;
}

sluice_status host_scrub_key(host_transfer *transfer, const host_graph *graph, const char *key, uint64_t budget,
                             host_scrub_report *report, sluice_error *err)
{
    key_check check = {transfer, graph, key, report};
    host_pending pending;
    PF_TRY(host_pending_read(transfer->catalog, key, &pending, err));
    if (pending.marked) /* the supervisor skips such a graph too, since its files may be older than the copy */
        return host_pending_refuse(&pending, err);
    char *copy = host_archive_copy(&transfer->archive, key);
    if (!copy)
        return pf_fail_memory(err);
    PF_ALWAYS(!transfer->restores);
    co_scrub scrub = {.source = graph->config.path,
                      .copy = copy,
                      .term = transfer->archive.writer.term,
                      .source_profile = graph->config.aws_profile,
                      .lags = !is_continuous(&check),
                      .owner = {permit_write, &check},
                      .report = report_file,
                      .budget = budget,
                      .cursor = report->cursor,
                      .recheck = {graph->copy.damage.path_hash, graph->copy.damage.offset}};
    report->cursor = (co_scrub_cursor){0};
    sluice_status status = scrub.lags ? check_backup(&check, &scrub, err) : check_continuous_copy(&check, &scrub, err);
    if (status == SLUICE_OK && report->repairs > 0 && graph->created)
        status = delete_if_swept(&check, err);
    report->cost += scrub.cost;
    free(copy);
    return status;
}
