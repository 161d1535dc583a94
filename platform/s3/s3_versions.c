/*
 * Deleting old versions (versions.h).
 *
 * A version's id names the same bytes for ever, except "null": while versioning is suspended, each PUT makes that the
 * current version. So the null version of a mutable key is never deleted.
 * A current delete marker goes last, and only if all versions went, or the deleted object would reappear.
 * Object locks expire for each version on its own, so one denial says nothing about the next version.
 */
#include "platform/s3/s3_impl.h"
#include "platform/s3/versions.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BATCH  64u
#define RESULT "ListVersionsResult/"

typedef struct version {
    char *key, *query; /* owned */
    bool is_marker;
} version;

typedef struct sweep {
    pf_s3 *s3;
    pf_key_kind (*kind_of)(const char *key);
    bool dry_run;
    bool refused, incomplete; /* no deletion can succeed; some deletion did not */
    pf_versions_report report;
    pf_buffer old, markers; /* of `version`: noncurrent ones, and current delete markers */

    bool encoded;                                /* the keys of this page */
    char key[3 * 1024 + 1], id[1025], latest[8]; /* of the entry being read */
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

/* ---- deleting ---- */

static sluice_status delete_batch(sweep *own, const version *versions, size_t count, sluice_error *err)
{
    pf_object_request requests[BATCH];
    pf_s3_call calls[BATCH];

    for (size_t i = 0; i < count; i++) {
        requests[i] = (pf_object_request){.verb = PF_OBJECT_DELETE, .key = versions[i].key};
        calls[i] = (pf_s3_call){
            .method = "DELETE", .query = versions[i].query, .request = &requests[i], .may_be_denied = true};
    }
    sluice_status status = own->dry_run || own->refused ? SLUICE_OK : pf_s3_perform_all(own->s3, calls, count, err);
    own->refused |= is_refusal(status);
    for (size_t i = 0; i < count; i++) {
        bool gone = own->dry_run || calls[i].reply == PF_REPLY_DONE || calls[i].reply == PF_REPLY_MISSING;
        own->incomplete |= !gone;
        *(gone ? &own->report.deleted : &own->report.kept) += !versions[i].is_marker;
        pf_buffer_free(&calls[i].response);
    }
    return is_refusal(status) ? SLUICE_OK : status;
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
    for (size_t at = 0; at < count; at += BATCH)
        PF_TRY(
            delete_batch(own, (const version *)(void *)list->data + at, count - at < BATCH ? count - at : BATCH, err));
    drop(list, count);
    return SLUICE_OK;
}

/* ---- listing ---- */

static sluice_status add(sweep *own, const char *key, bool is_marker, pf_buffer *list, sluice_error *err)
{
    pf_buffer query = {0};
    version one = {.key = strdup(key), .is_marker = is_marker};
    sluice_status status;

    PF_GOTO(status, failed, one.key ? pf_buffer_append_text(&query, "versionId=", err) : pf_fail_memory(err));
    PF_GOTO(status, failed, pf_s3_encode(&query, own->id, false, err));
    one.query = (char *)query.data;
    PF_GOTO(status, failed, pf_buffer_append(list, &one, sizeof one, err));
    return SLUICE_OK;
failed:
    free(one.key);
    pf_buffer_free(&query);
    return status;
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
    pf_key_kind kind = own->kind_of(own->key + prefix);
    if (kind == PF_KEY_FOREIGN || (is_current && (!is_marker || kind == PF_KEY_MUTABLE)))
        return SLUICE_OK;
    if (kind == PF_KEY_MUTABLE && strcmp(own->id, "null") == 0) {
        own->report.kept += !is_marker;
        return SLUICE_OK;
    }
    return add(own, own->key + prefix, is_marker, is_current ? &own->markers : &own->old, err);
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

static sluice_status sweep_pages(sweep *own, pf_buffer *query, pf_buffer *page, sluice_error *err)
{
    for (bool more = true; more;) {
        PF_TRY(make_query(own, query, err));
        PF_TRY(get(own->s3, (const char *)query->data, page, err));
        PF_TRY(read_page(own, page, &more, err));
        PF_TRY(delete_listed(own, &own->old, more, err)); /* the next page may begin at the last one */
    }
    return own->incomplete ? SLUICE_OK : delete_listed(own, &own->markers, 0, err);
}

sluice_status pf_objects_delete_versions(pf_objects *objects, pf_key_kind (*kind_of)(const char *key), bool dry_run,
                                         pf_versions_report *ret_report, sluice_error *err)
{
    sweep own = {.s3 = (pf_s3 *)objects, .kind_of = kind_of, .dry_run = dry_run};
    pf_buffer query = {0}, page = {0};
    char state[16];
    PF_ERROR(failure);

    *ret_report = (pf_versions_report){0};
    if (!pf_objects_is_s3(objects))
        return SLUICE_OK;
    /* Where versioning is suspended, some servers name no version in their replies. */
    sluice_status status = own.s3->has_versions ? SLUICE_OK : get(own.s3, "versioning=", &page, &failure);
    bool is_versioned = own.s3->has_versions ||
                        (status == SLUICE_OK &&
                         pf_s3_xml_find(&page, "VersioningConfiguration/Status", state, sizeof state) && state[0]);
    if (is_versioned)
        status = sweep_pages(&own, &query, &page, &failure);
    own.report.unlisted = is_versioned && is_refusal(status);
    *ret_report = own.report;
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
