/*
 * Deletes what an archive on an object store no longer needs (host/backup/archive.h): the garbage of its copies, and
 * old versions. Neither changes what a reader finds, so it needs no lock.
 */
#include "host/backup/archive.h"
#include "host/backup/heartbeat.h"
#include "host/disk/entry.h"
#include "platform/check.h"
#include <stdio.h>

#define HEAD    "host.json"
#define RECORDS "records/"
#define GRAPHS  "graphs/"

/* Returns what follows the folder and a graph's key in `name`, or NULL if it does not begin with them. */
static const char *skip_key(const char *name, const char *folder)
{
    char key[PF_ID_TEXT];
    if (strncmp(name, folder, strlen(folder)) != 0)
        return NULL;
    (void)snprintf(key, sizeof key, "%.36s", name + strlen(folder));
    return pf_id_parse(key, &(pf_id){0}) ? name + strlen(folder) + strlen(key) : NULL;
}

static pf_key_kind classify_key(const char *name)
{
    const char *suffix = skip_key(name, RECORDS), *in_copy = skip_key(name, GRAPHS);
    if (strcmp(name, HEAD) == 0 || host_heartbeat_is_key(name) || (suffix && strcmp(suffix, HOST_LIVE) == 0))
        return PF_KEY_MUTABLE;
    return in_copy && *in_copy == '/' ? co_copy_classify_key(in_copy + 1) : PF_KEY_FOREIGN;
}

static sluice_status sweep_versions(const host_archive *archive, const char *prefix, pf_versions_report *report,
                                    sluice_error *err)
{
    const pf_versions_options options = {
        .prefix = prefix, .classify = classify_key, .infers_locks = true, .reuses_keys = true};
    if (!archive->objects || report->unversioned || report->refused)
        return SLUICE_OK;
    PF_ALWAYS(archive->configuration && archive->writer.term == archive->owner.term);
    return pf_objects_delete_versions(archive->objects, &options, report, err);
}

sluice_status host_sweep_all_versions(const host_archive *archive, pf_versions_report *report, sluice_error *err)
{
    return sweep_versions(archive, "", report, err);
}

sluice_status host_sweep_head_versions(const host_archive *archive, pf_versions_report *report, sluice_error *err)
{
    return sweep_versions(archive, "host", report, err); /* host.json and the heartbeats */
}

sluice_status host_sweep_key_versions(const host_archive *archive, const char *key, pf_versions_report *report,
                                      sluice_error *err)
{
    host_entry_name copy, prefix;
    PF_TRY(sweep_versions(archive, host_entry_file(host_entry_file(GRAPHS, key, copy), "/", prefix), report, err));
    return sweep_versions(archive, host_entry_file(RECORDS, key, prefix), report, err);
}

sluice_status host_sweep_garbage(const host_archive *archive, const char *key, const co_garbage *garbage,
                                 sluice_error *err)
{
    char *copy = host_archive_copy(archive, key);
    const sluice_status status = copy ? co_garbage_delete(garbage, copy, err) : pf_fail_memory(err);
    free(copy);
    return status;
}
