/*
 * Deleting old versions (versions.h).
 *
 *   1. The null version of a mutable key is never deleted. Any other id names the same bytes for ever, but while
 *      versioning is suspended each PUT makes "null" the current version. With `reuses_keys`, no key loses its null
 *      version in such a bucket.
 *   2. A current delete marker goes last, and only if all versions of its key went, or the deleted object would reappear.
 *
 * Each version has its own object lock, so one refusal says nothing about the next version. But a bucket's default
 * retention locks all versions below some age. A batch that is refused entirely therefore rules out all versions up to
 * 5/4 of its lowest age. Refusals then grow with the logarithm of the retention, not with the versions. Without
 * `infers_locks`, this applies only to versions that the bucket's configuration confirms to be within that retention.
 */
#include "platform/check.h"
#include "platform/digest.h"
#include "platform/failpoint.h"
#include "platform/number_map.h"
#include "platform/s3/s3_impl.h"
#include "platform/s3/versions.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BATCH         32u
#define RESULT        "ListVersionsResult/"
#define RETENTION     "ObjectLockConfiguration/Rule/DefaultRetention/"
#define DAY_US        (INT64_C(86400) * 1000000)
#define RETENTION_MAX 36500 /* days or years */

typedef struct version {
    char *key, *query; /* owned */
    int64_t modified_us;
    bool is_marker, is_current;
} version;

typedef struct sweep {
    pf_s3 *s3;
    const pf_versions_options *options;
    int64_t locked_from_us;  /* versions of this time or later are not tried */
    pf_number_map surviving; /* the hashes of the keys that may keep an old version */
    bool knows_retention, knows_versioning;
    int64_t retained_from_us; /* by the default retention; INT64_MAX: none */
    char versioning[16];      /* its status; empty: none, or not readable */
    pf_versions_report report;
    pf_buffer old, markers; /* of `version`: noncurrent ones, and current delete markers */

    char last_key[3 * 1024 + 1];                 /* the highest so far, below the handle's prefix */
    bool encoded;                                /* the keys of this page */
    char key[3 * 1024 + 1], id[1025], latest[8]; /* of the entry being read */
    int64_t modified_us;
} sweep;

/* The request is one that this server, or these credentials, will never be served. */
static bool is_refusal(sluice_status status)
{
    return status == SLUICE_PERMISSION || status == SLUICE_IO;
}

static sluice_status get(pf_s3 *s3, const char *query, pf_buffer *ret_response, sluice_error *err)
{
    pf_object_request request = {.verb = PF_OBJECT_GET};
    pf_s3_call call = {.method = "GET", .query = query, .request = &request, .response = *ret_response};
    sluice_status status = pf_s3_perform_all(s3, &call, 1, err);

    *ret_response = call.response;
    return status;
}

/* ---- the bucket's settings ---- */

/* Leaves the response empty if the bucket has no such setting, or does not show it. */
static sluice_status get_setting(pf_s3 *s3, const char *query, pf_buffer *ret_response, sluice_error *err)
{
    const sluice_status status = get(s3, query, ret_response, err);
    if (!is_refusal(status) && status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    ret_response->length = 0;
    return SLUICE_OK;
}

static sluice_status read_versioning(sweep *own, sluice_error *err)
{
    pf_buffer page = {0};
    if (own->knows_versioning)
        return SLUICE_OK;
    const sluice_status status = get_setting(own->s3, "versioning=", &page, err);
    own->knows_versioning = status == SLUICE_OK;
    if (status != SLUICE_OK ||
        !pf_s3_xml_find(&page, "VersioningConfiguration/Status", own->versioning, sizeof own->versioning))
        own->versioning[0] = '\0';
    pf_buffer_free(&page);
    return status;
}

static int64_t parse_period(const pf_buffer *page, const char *path) /* 0: missing or invalid */
{
    char text[16];
    const int64_t count = pf_s3_xml_find(page, path, text, sizeof text) ? strtoll(text, NULL, 10) : 0;
    return count > 0 && count <= RETENTION_MAX ? count : 0;
}

static sluice_status read_retention(sweep *own, sluice_error *err)
{
    pf_buffer page = {0};
    if (own->knows_retention)
        return SLUICE_OK;
    const sluice_status status = get_setting(own->s3, "object-lock=", &page, err);
    const int64_t days = parse_period(&page, RETENTION "Days") + 365 * parse_period(&page, RETENTION "Years");
    own->knows_retention = status == SLUICE_OK;
    own->retained_from_us = days > 0 ? pf_wall_us() - days * DAY_US : INT64_MAX;
    pf_buffer_free(&page);
    return status;
}

/* ---- deleting ---- */

static bool has_survivor(const sweep *own, const char *key)
{
    return pf_number_map_find(&own->surviving, pf_xxh64_of(key, strlen(key))) != PF_NO_POSITION;
}

static sluice_status note_survivor(sweep *own, const char *key, sluice_error *err)
{
    return has_survivor(own, key) ? SLUICE_OK
                                  : pf_number_map_add(&own->surviving, pf_xxh64_of(key, strlen(key)), 0, err);
}

static sluice_status keep_version(sweep *own, const char *key, bool is_marker, sluice_error *err)
{
    own->report.kept += !is_marker;
    return note_survivor(own, key, err);
}

static sluice_status infer_lock(sweep *own, const version *const *refused, size_t count, sluice_error *err)
{
    int64_t newest_us = 0;
    for (size_t i = 0; i < count; i++)
        newest_us = refused[i]->modified_us > newest_us ? refused[i]->modified_us : newest_us;
    const int64_t age_us = pf_wall_us() - newest_us;
    own->locked_from_us = newest_us - (age_us > 0 ? age_us / 4 : 0);
    if (own->options->infers_locks)
        return SLUICE_OK;
    PF_TRY(read_retention(own, err));
    if (own->locked_from_us < own->retained_from_us)
        own->locked_from_us = own->retained_from_us;
    return SLUICE_OK;
}

static sluice_status delete_batch(sweep *own, const version *const *versions, size_t count, sluice_error *err)
{
    const bool dry_run = own->options->dry_run;
    pf_object_request requests[BATCH];
    pf_s3_call calls[BATCH];
    size_t refusals = 0;

    for (size_t i = 0; i < count; i++) {
        const version *one = versions[i];
        const pf_key_kind kind = own->options->classify(one->key);
        PF_ALWAYS(kind == PF_KEY_IMMUTABLE || (kind == PF_KEY_MUTABLE && strcmp(one->query, "versionId=null") != 0));
        PF_ALWAYS(!one->is_current || (one->is_marker && !has_survivor(own, one->key)));
        requests[i] = (pf_object_request){.verb = PF_OBJECT_DELETE, .key = one->key};
        calls[i] =
            (pf_s3_call){.method = "DELETE", .query = one->query, .request = &requests[i], .may_be_denied = true};
    }
    const sluice_status status = dry_run ? SLUICE_OK : pf_s3_perform_all(own->s3, calls, count, err);
    for (size_t i = 0; i < count; i++)
        pf_buffer_free(&calls[i].response);
    if (!is_refusal(status))
        PF_TRY(status);
    for (size_t i = 0; i < count; i++) {
        if (dry_run || calls[i].reply == PF_REPLY_DONE || calls[i].reply == PF_REPLY_MISSING) {
            own->report.deleted += !versions[i]->is_marker;
            continue;
        }
        refusals++;
        own->report.refused = true;
        PF_TRY(keep_version(own, versions[i]->key, versions[i]->is_marker, err));
    }
    if (is_refusal(status)) /* no deletion can succeed */
        own->locked_from_us = INT64_MIN;
    else if (refusals == BATCH)
        PF_TRY(infer_lock(own, versions, count, err));
    return dry_run ? SLUICE_OK : PF_FAILPOINT(BUCKET_AFTER_VERSIONS, err);
}

static void drop(pf_buffer *list, size_t count)
{
    version *versions = (void *)list->data;

    for (size_t i = 0; i < count; i++) {
        free(versions[i].key);
        free(versions[i].query);
    }
    list->length -= count * sizeof *versions;
    if (list->length > 0)
        memmove(versions, versions + count, list->length);
}

/* All but the last `spared`. */
static sluice_status delete_listed(sweep *own, pf_buffer *list, size_t spared, sluice_error *err)
{
    size_t count = list->length / sizeof(version);

    count -= spared < count ? spared : count;
    for (size_t at = 0; at < count;) {
        const version *batch[BATCH];
        size_t taken = 0;
        for (; at < count && taken < BATCH; at++) {
            const version *one = (const version *)(void *)list->data + at;
            if (one->modified_us >= own->locked_from_us || (one->is_current && has_survivor(own, one->key)))
                PF_TRY(keep_version(own, one->key, one->is_marker, err));
            else
                batch[taken++] = one;
        }
        if (taken > 0)
            PF_TRY(delete_batch(own, batch, taken, err));
    }
    drop(list, count);
    return SLUICE_OK;
}

/* ---- listing ---- */

static sluice_status add(sweep *own, const char *key, bool is_marker, bool is_current, sluice_error *err)
{
    pf_buffer query = {0};
    version one = {
        .key = strdup(key), .modified_us = own->modified_us, .is_marker = is_marker, .is_current = is_current};
    sluice_status status;

    PF_GOTO(status, failed, one.key ? pf_buffer_append_text(&query, "versionId=", err) : pf_fail_memory(err));
    PF_GOTO(status, failed, pf_s3_encode(&query, own->id, false, err));
    one.query = (char *)query.data;
    PF_GOTO(status, failed, pf_buffer_append(is_current ? &own->markers : &own->old, &one, sizeof one, err));
    return SLUICE_OK;
failed:
    free(one.key);
    pf_buffer_free(&query);
    return status;
}

/* Whether a PUT could make the key's null version its current object. Only a suspended bucket makes null markers. */
static sluice_status may_reuse_null(sweep *own, pf_key_kind kind, bool is_marker, bool *ret_may, sluice_error *err)
{
    *ret_may = kind == PF_KEY_MUTABLE;
    if (*ret_may || !own->options->reuses_keys)
        return SLUICE_OK;
    PF_TRY(read_versioning(own, err));
    *ret_may = own->versioning[0] ? strcmp(own->versioning, "Enabled") != 0 : is_marker;
    return SLUICE_OK;
}

static sluice_status take_entry(sweep *own, bool is_marker, sluice_error *err)
{
    size_t prefix = strlen(own->s3->prefix);
    bool is_current = strcmp(own->latest, "false") != 0;

    if (own->encoded)
        pf_s3_decode_key(own->key);
    /* A DELETE with an empty id would be one of the current object. */
    if (!own->key[0] || !own->id[0] || !own->latest[0] || strncmp(own->key, own->s3->prefix, prefix) != 0)
        return pf_fail_store(err, SLUICE_IO, "the object store's listing of versions has an invalid entry");
    const char *key = own->key + prefix;
    const pf_key_kind kind = own->options->classify(key);
    if (strcmp(key, own->last_key) > 0)
        memcpy(own->last_key, key, strlen(key) + 1);
    if (kind == PF_KEY_FOREIGN || (is_current && !is_marker))
        return SLUICE_OK;
    bool may_become_current = false;
    if (strcmp(own->id, "null") == 0)
        PF_TRY(may_reuse_null(own, kind, is_marker, &may_become_current, err));
    if (may_become_current)
        return keep_version(own, key, is_marker, err);
    return add(own, key, is_marker, is_current, err);
}

static void copy_whole(char *to, size_t size, const char *text)
{
    if ((size_t)snprintf(to, size, "%s", text) >= size)
        to[0] = '\0';
}

static sluice_status take_element(void *context, const char *path, const char *text, sluice_error *err)
{
    sweep *own = context;
    const char *name = strrchr(path, '/');
    bool is_marker = strcmp(path, RESULT "DeleteMarker") == 0;

    if (is_marker || strcmp(path, RESULT "Version") == 0) {
        PF_TRY(take_entry(own, is_marker, err));
        own->key[0] = own->id[0] = own->latest[0] = '\0';
        own->modified_us = 0;
    } else if (name && strcmp(name, "/LastModified") == 0) {
        if (!pf_s3_parse_time(text, &own->modified_us))
            own->modified_us = 0;
    } else if (name && strcmp(name, "/Key") == 0) {
        copy_whole(own->key, sizeof own->key, text);
    } else if (name && strcmp(name, "/VersionId") == 0) {
        copy_whole(own->id, sizeof own->id, text);
    } else if (name && strcmp(name, "/IsLatest") == 0) {
        copy_whole(own->latest, sizeof own->latest, text);
    }
    return SLUICE_OK;
}

/* The page after `own->key` and `own->id`, if they are set. */
static sluice_status make_query(const sweep *own, pf_buffer *query, sluice_error *err)
{
    query->length = 0;
    PF_TRY(pf_buffer_append_text(query, own->key[0] ? "encoding-type=url&key-marker=" : "encoding-type=url", err));
    PF_TRY(pf_s3_encode(query, own->key, false, err));
    PF_TRY(pf_buffer_append_text(query, "&prefix=", err));
    PF_TRY(pf_s3_encode(query, own->s3->prefix, false, err));
    PF_TRY(pf_s3_encode(query, own->options->prefix, false, err));
    PF_TRY(pf_buffer_append_text(query, own->id[0] ? "&version-id-marker=" : "", err));
    PF_TRY(pf_s3_encode(query, own->id, false, err));
    return pf_buffer_append(query, "&versions=", sizeof "&versions=", err);
}

static sluice_status read_page(sweep *own, const pf_buffer *page, bool *ret_more, sluice_error *err)
{
    char truncated[8], encoding[8], before[sizeof own->key + sizeof own->id], after[sizeof before];

    if (!pf_s3_xml_find(page, RESULT "IsTruncated", truncated, sizeof truncated))
        return pf_fail_store(err, SLUICE_IO, "the object store's reply is not a listing of versions");
    own->encoded = pf_s3_xml_find(page, RESULT "EncodingType", encoding, sizeof encoding) && encoding[0];
    (void)snprintf(before, sizeof before, "%s %s", own->key, own->id);
    own->key[0] = own->id[0] = '\0';
    PF_TRY(pf_s3_xml_walk(page, take_element, own, err));
    *ret_more = strcmp(truncated, "true") == 0;
    if (!*ret_more)
        return SLUICE_OK;
    (void)pf_s3_xml_find(page, RESULT "NextKeyMarker", own->key, sizeof own->key);
    (void)pf_s3_xml_find(page, RESULT "NextVersionIdMarker", own->id, sizeof own->id);
    if (own->encoded)
        pf_s3_decode_key(own->key);
    (void)snprintf(after, sizeof after, "%s %s", own->key, own->id);
    return own->key[0] && strcmp(before, after) != 0
               ? SLUICE_OK
               : pf_fail_store(err, SLUICE_IO, "the object store cannot continue a listing of versions");
}

/* If another sweep deletes the version at which a page ends, the next page may omit the rest of that key. An outdated
 * version of a mutable key must never reappear, so its marker waits for a listing that has the key on one page. */
static sluice_status note_page_break(sweep *own, sluice_error *err)
{
    return own->options->classify(own->last_key) == PF_KEY_MUTABLE ? note_survivor(own, own->last_key, err) : SLUICE_OK;
}

static sluice_status sweep_pages(sweep *own, pf_buffer *query, pf_buffer *page, sluice_error *err)
{
    for (bool more = true; more;) {
        PF_TRY(make_query(own, query, err));
        PF_TRY(get(own->s3, (const char *)query->data, page, err));
        PF_TRY(read_page(own, page, &more, err));
        if (more)
            PF_TRY(note_page_break(own, err));
        PF_TRY(delete_listed(own, &own->old, more, err)); /* the next page may begin at the last one */
    }
    return delete_listed(own, &own->markers, 0, err);
}

sluice_status pf_objects_delete_versions(pf_objects *objects, const pf_versions_options *options,
                                         pf_versions_report *report, sluice_error *err)
{
    sweep own = {.s3 = (pf_s3 *)objects, .options = options, .locked_from_us = INT64_MAX, .report = *report};
    pf_buffer query = {0}, page = {0};
    PF_ERROR(failure);

    if (!pf_objects_is_s3(objects))
        return SLUICE_OK;
    /* Where versioning is suspended, some servers name no version in their replies. */
    sluice_status status = own.s3->has_versions ? SLUICE_OK : read_versioning(&own, &failure);
    const bool is_versioned = own.s3->has_versions || own.versioning[0];
    if (is_versioned)
        status = sweep_pages(&own, &query, &page, &failure);
    own.report.unlisted |= is_versioned && is_refusal(status);
    own.report.refused |= own.report.unlisted;
    own.report.unversioned = !is_versioned && status == SLUICE_OK;
    *report = own.report;
    pf_number_map_free(&own.surviving);
    drop(&own.old, own.old.length / sizeof(version));
    drop(&own.markers, own.markers.length / sizeof(version));
    pf_buffer_free(&own.old);
    pf_buffer_free(&own.markers);
    pf_buffer_free(&query);
    pf_buffer_free(&page);
    if (status == SLUICE_OK || is_refusal(status))
        return SLUICE_OK;
    if (err)
        *err = failure;
    return status;
}
