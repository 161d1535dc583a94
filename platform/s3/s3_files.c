#include "platform/s3/s3_files.h"
#include "platform/digest.h"
#include "platform/files/pattern.h"
#include "platform/s3/s3_stall.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define RANGE_BYTES (UINT64_C(16) << 20) /* of one GET: a large object is fetched, and retried, in pieces */

static void close_copies(pf_s3_files *files)
{
    pf_scratch **copies = (pf_scratch **)(void *)files->copies.data;
    for (size_t i = 0; i < files->copies.length / sizeof(void *); i++)
        pf_scratch_close(copies[i]);
    pf_buffer_free(&files->copies);
}

void pf_s3_files_close(pf_s3_files *files)
{
    close_copies(files);
    pf_objects_close(files->objects);
    free(files->bucket);
    free(files->output_key);
    *files = (pf_s3_files){0};
}

static sluice_status add_copy(pf_s3_files *files, pf_scratch **ret_copy, sluice_error *err)
{
    PF_TRY(pf_buffer_reserve(&files->copies, sizeof(void *), err));
    PF_TRY(pf_scratch_open(ret_copy, err));
    return pf_buffer_append(&files->copies, ret_copy, sizeof(void *), err);
}

static size_t bucket_length(const char *url)
{
    return strlen("s3://") + strcspn(url + strlen("s3://"), "/");
}

static const char *key_of(const char *url)
{
    const char *end = url + bucket_length(url);
    return end + (*end == '/');
}

bool pf_s3_is_inside(const char *url, const char *prefix)
{
    size_t length = strlen(prefix);
    if (!pf_is_s3_url(url) || !pf_is_s3_url(prefix))
        return false;
    while (prefix[length - 1] == '/')
        length--;
    return strncmp(url, prefix, length) == 0 && (url[length] == '\0' || url[length] == '/');
}

static sluice_status use_bucket(pf_s3_files *files, const char *url, sluice_error *err)
{
    if (files->objects && pf_s3_is_inside(url, files->bucket))
        return SLUICE_OK;
    pf_objects_close(files->objects);
    files->objects = NULL;
    free(files->bucket);
    files->bucket = strndup(url, bucket_length(url));
    if (!files->bucket)
        return pf_fail_memory(err);
    PF_TRY(pf_s3_open(files->bucket, &files->objects, err));
    pf_objects_while_waiting(files->objects, files->proceed, files->context);
    return SLUICE_OK;
}

static sluice_status find_object(pf_s3_files *files, const char *url, bool *ret_found, sluice_error *err)
{
    pf_object_request head = {.verb = PF_OBJECT_HEAD, .key = key_of(url)};
    PF_TRY(use_bucket(files, url, err));
    if (head.key[0] && url[strlen(url) - 1] != '/')
        PF_TRY(pf_objects_run(files->objects, &head, 1, err));
    *ret_found = head.outcome == PF_OBJECT_DONE;
    return SLUICE_OK;
}

static sluice_status fail_missing(const char *url, sluice_error *err)
{
    return pf_fail_private(err, SLUICE_USAGE, "an input object does not exist", "%s: no such object", url);
}

/* ---- listing ---- */

typedef struct expansion {
    const char *bucket, *except;
    const char *pattern; /* of the keys after `root` bytes; "": all that are listed */
    size_t root;
    bool matched;
    pf_path_fn *each;
    void *context;
} expansion;

typedef enum selection { UNMATCHED, HIDDEN, MATCHED, LISTED } selection;

/* What a search of directories would make of a file with this path. */
static selection select_key(const char *pattern, const char *key)
{
    const bool last = !strchr(key, '/');

    if (!*key || (!*pattern && pf_name_is_hidden(key))) /* "dir/" marks a directory */
        return *pattern ? UNMATCHED : HIDDEN;
    if (!*pattern)
        return last ? LISTED : select_key(pattern, pf_pattern_rest(key));
    const bool recurses = pf_pattern_recurses(pattern);
    const selection here = recurses ? select_key(pf_pattern_rest(pattern), key) : UNMATCHED;
    if (!pf_pattern_matches(pattern, key))
        return here;
    if (last)
        return strchr(pattern, '/') ? here : MATCHED;
    const selection below = select_key(recurses ? pattern : pf_pattern_rest(pattern), pf_pattern_rest(key));
    return here > below ? here : below;
}

/* An object has no other name, so its address identifies it. */
static sluice_status offer(const char *url, bool listed, pf_path_fn *each, void *context, sluice_error *err)
{
    const pf_xxh128 digest = pf_xxh128_of(url, strlen(url));
    return each(context, &(pf_found){url, {digest.high, digest.low}, .listed = listed}, err);
}

static sluice_status offer_entry(void *context, const pf_object_entry *entry, sluice_error *err)
{
    expansion *own = context;
    const selection selected = select_key(own->pattern, entry->key + strnlen(entry->key, own->root));
    char *url = NULL;
    own->matched |= selected != UNMATCHED;
    if (selected < MATCHED)
        return SLUICE_OK;
    if (asprintf(&url, "%s/%s", own->bucket, entry->key) < 0)
        return pf_fail_memory(err);
    sluice_status status = SLUICE_OK;
    if (!own->except || !pf_s3_is_inside(url, own->except))
        status = offer(url, selected == LISTED, own->each, own->context, err);
    free(url);
    return status;
}

sluice_status pf_s3_expand(pf_s3_files *files, const char *url, const char *except, pf_path_fn *each, void *context,
                           sluice_error *err)
{
    const char *key = key_of(url);
    size_t literal = strcspn(key, PF_WILDCARDS);
    bool found = false;
    char *prefix = NULL;
    PF_TRY(find_object(files, url, &found, err));
    if (found)
        return offer(url, false, each, context, err);
    bool needs_slash = !key[literal] && literal > 0 && key[literal - 1] != '/';
    if (asprintf(&prefix, "%.*s%s", (int)literal, key, needs_slash ? "/" : "") < 0)
        return pf_fail_memory(err);
    const char *slash = strrchr(prefix, '/');
    const size_t root = slash ? (size_t)(slash + 1 - prefix) : 0;
    expansion own = {.bucket = files->bucket,
                     .except = except,
                     .pattern = key[literal] ? key + root : "",
                     .root = root,
                     .each = each,
                     .context = context};
    sluice_status status = pf_objects_list(files->objects, prefix, offer_entry, &own, err);
    free(prefix);
    return status == SLUICE_OK && !own.matched ? fail_missing(url, err) : status;
}

/* ---- downloading ---- */

typedef struct range {
    pf_object_stream stream;
    const char *url;
    int descriptor;
    uint64_t offset;
} range;

static sluice_status write_range(void *context, uint64_t offset, const void *bytes, size_t length, sluice_error *err)
{
    const range *own = context;
    for (size_t done = 0; done < length;) {
        ssize_t wrote =
            pwrite(own->descriptor, (const char *)bytes + done, length - done, (off_t)(own->offset + offset + done));
        if (wrote < 0 && errno != EINTR) {
            sluice_status status = pf_fail_errno(err, errno, "writing the temporary copy of an input");
            pf_hint(err, "TMPDIR names the directory for temporary files; it needs room for all s3:// inputs");
            return status;
        }
        done += wrote < 0 ? 0 : (size_t)wrote;
    }
    return SLUICE_OK;
}

/* Every range names the ETag that HEAD gave, so a copy never mixes two versions. */
static sluice_status get_ranges(pf_s3_files *files, const char *const *urls, const pf_object_request *heads,
                                const pf_scratch *const *copies, size_t count, sluice_error *err)
{
    size_t total = 0, made = 0;
    for (size_t i = 0; i < count; i++)
        total += (size_t)((heads[i].size + RANGE_BYTES - 1) / RANGE_BYTES);
    pf_object_request *gets = calloc(total + 1, sizeof *gets);
    range *ranges = calloc(total + 1, sizeof *ranges);
    sluice_status status;
    if (!gets || !ranges)
        PF_GOTO(status, done, pf_fail_memory(err));
    for (size_t i = 0; i < count; i++)
        for (uint64_t at = 0; at < heads[i].size; at += RANGE_BYTES, made++) {
            ranges[made] = (range){
                {.context = &ranges[made], .write = write_range}, urls[i], pf_scratch_descriptor(copies[i]), at};
            gets[made] =
                (pf_object_request){.verb = PF_OBJECT_GET,
                                    .key = heads[i].key,
                                    .stream = &ranges[made].stream,
                                    .offset = at,
                                    .length = heads[i].size - at < RANGE_BYTES ? heads[i].size - at : RANGE_BYTES,
                                    .if_match = heads[i].etag};
        }
    status = pf_objects_run(files->objects, gets, total, err);
    for (size_t i = 0; i < total && status == SLUICE_OK; i++)
        if (gets[i].outcome != PF_OBJECT_DONE || gets[i].size != gets[i].length)
            status = pf_fail_private(err, SLUICE_INPUT_CHANGED, "an input changed while it was read",
                                     "%s changed while it was read", ranges[i].url);
done:
    free(gets);
    free(ranges);
    return status;
}

static sluice_status download_from_bucket(pf_s3_files *files, const char *const *urls, size_t count,
                                          const pf_scratch **ret_copies, sluice_error *err)
{
    pf_object_request *heads = calloc(count, sizeof *heads);
    sluice_status status = SLUICE_OK;
    if (!heads)
        return pf_fail_memory(err);
    for (size_t i = 0; i < count; i++) {
        pf_scratch *copy = NULL;
        heads[i] = (pf_object_request){.verb = PF_OBJECT_HEAD, .key = key_of(urls[i])};
        PF_GOTO(status, done, heads[i].key[0] ? add_copy(files, &copy, err) : fail_missing(urls[i], err));
        ret_copies[i] = copy;
    }
    PF_GOTO(status, done, pf_objects_run(files->objects, heads, count, err));
    for (size_t i = 0; i < count; i++)
        if (heads[i].outcome != PF_OBJECT_DONE)
            PF_GOTO(status, done, fail_missing(urls[i], err));
    status = get_ranges(files, urls, heads, ret_copies, count, err);
done:
    free(heads);
    return status;
}

sluice_status pf_s3_download(pf_s3_files *files, const char *const *urls, size_t count, const pf_scratch **ret_copies,
                             sluice_error *err)
{
    for (size_t first = 0, end; first < count; first = end) {
        PF_TRY(use_bucket(files, urls[first], err));
        end = first + 1;
        while (end < count && pf_s3_is_inside(urls[end], files->bucket))
            end++;
        PF_TRY(download_from_bucket(files, urls + first, end - first, ret_copies + first, err));
    }
    return SLUICE_OK;
}

/* ---- uploading ---- */

sluice_status pf_s3_output_open(pf_s3_files *files, const char *url, pf_output_mode mode, pf_output **ret_output,
                                sluice_error *err)
{
    bool found = false;
    pf_scratch *copy = NULL;
    char path[32];
    PF_TRY(mode == PF_OUTPUT_NEW ? find_object(files, url, &found, err) : use_bucket(files, url, err));
    if (found)
        return pf_fail_private(err, SLUICE_ALREADY_EXISTS, "an output already exists", "%s already exists", url);
    close_copies(files);
    free(files->output_key);
    files->output_key = strdup(key_of(url));
    if (!files->output_key)
        return pf_fail_memory(err);
    PF_TRY(add_copy(files, &copy, err));
    (void)snprintf(path, sizeof path, PF_DESCRIPTOR_PATH, pf_scratch_descriptor(copy));
    return pf_output_open(path, PF_OUTPUT_REPLACE, ret_output, err);
}

static sluice_status read_copy(void *context, uint64_t offset, void *bytes, size_t length, sluice_error *err)
{
    size_t got = 0;
    PF_TRY(pf_scratch_read_at(context, offset, bytes, length, &got, err));
    return got == length ? SLUICE_OK : pf_fail(err, SLUICE_IO, "the temporary copy of an output is truncated");
}

sluice_status pf_s3_output_close(pf_s3_files *files, pf_output *output, sluice_error *err)
{
    const pf_object_stream stream = {.context = *(pf_scratch **)(void *)files->copies.data, .read = read_copy};
    pf_object_request put = {
        .verb = PF_OBJECT_PUT, .key = files->output_key, .stream = &stream, .length = pf_output_bytes(output)};
    PF_TRY(pf_output_close(output, false, err));
    pf_s3_wait_out_stalls(files->objects); /* an abandoned try could overwrite the next export */
    return pf_objects_run(files->objects, &put, 1, err);
}
