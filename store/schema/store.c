/*
 * Accepted schemas on disk (files.h), named by their content and never changed.
 *
 * Crash rule: st_document_create publishes whole, synced files only. Who finds one there already (another writer's, or
 * ours of before a crash) does not know whether file and name are durable: both are synced before they are relied on.
 */
#include "platform/check.h"
#include "platform/failpoint.h"
#include "store/format/document.h"
#include "store/schema/files.h"
#include <stdio.h>
#include <string.h>
#include <zstd.h>

#define STORED_MAX  (256u << 20)
#define PATCH_START "{\"format\":\"sluice-schema-patch/1\",\"base\":\""
#define PATCH_END   "\"}\n"
#define PATCH_HEAD  (sizeof PATCH_START PATCH_END - 1 + PF_SHA256_TEXT - 1)
#define PATCH_FREE  4096u /* bytes that any file occupies */
#define PATCH_SHARE 128u  /* of the text; a patch beyond both gets a new base */
#define OPEN_MEMBER "\",\"open\":true"
#define OPEN_AT     (sizeof "{\"format\":\"" ST_SCHEMA_FORMAT_1 - 1)

static void make_path(const pf_sha256 *digest, const char *suffix, char ret_path[ST_SCHEMA_PATH])
{
    char text[PF_SHA256_TEXT];
    pf_sha256_text(digest, text);
    (void)snprintf(ret_path, ST_SCHEMA_PATH, ST_SCHEMA_FOLDER "/%s.%s", text, suffix);
}

void st_schema_path(const pf_sha256 *identity, char ret_path[ST_SCHEMA_PATH])
{
    make_path(identity, "json", ret_path);
}

void st_schema_base_path(const pf_sha256 *digest, char ret_path[ST_SCHEMA_PATH])
{
    make_path(digest, "base", ret_path);
}

/* ---- reading ---- */

static bool starts_with_digest(const char *bytes, pf_sha256 *ret_digest)
{
    char text[PF_SHA256_TEXT] = "";
    memcpy(text, bytes, strnlen(bytes, sizeof text - 1));
    return pf_sha256_parse(text, ret_digest);
}

static bool is_patch(const char *bytes, size_t length, pf_sha256 *ret_base)
{
    return length >= PATCH_HEAD && memcmp(bytes, PATCH_START, strlen(PATCH_START)) == 0 &&
           memcmp(bytes + PATCH_HEAD - strlen(PATCH_END), PATCH_END, strlen(PATCH_END)) == 0 &&
           starts_with_digest(bytes + strlen(PATCH_START), ret_base);
}

sluice_status st_schema_file_peek(pf_volume *volume, const char *name, st_schema_file *ret_file, sluice_error *err)
{
    char head[PATCH_HEAD] = "";
    pf_file *file = NULL;
    size_t length = 0;
    *ret_file = (st_schema_file){0};
    const char *suffix = starts_with_digest(name, &ret_file->digest) ? name + PF_SHA256_TEXT - 1 : "";
    (void)snprintf(ret_file->path, sizeof ret_file->path, ST_SCHEMA_FOLDER "/%s", name);
    if (strcmp(suffix, ".json") != 0) {
        ret_file->kind = strcmp(suffix, ".base") == 0 ? ST_SCHEMA_BASE : ST_SCHEMA_NO_FILE;
        return SLUICE_OK;
    }
    sluice_status status = pf_open(volume, ret_file->path, PF_READ, &file, err);
    if (status == SLUICE_OK)
        status = pf_read(file, 0, head, sizeof head, &length, err);
    (void)pf_close(file, NULL); /* only read */
    if (status == SLUICE_NOT_FOUND) {
        pf_error_clear(err);
        return SLUICE_OK;
    }
    ret_file->kind = memcmp(head + OPEN_AT, OPEN_MEMBER, strlen(OPEN_MEMBER)) == 0 ? ST_SCHEMA_OPEN : ST_SCHEMA_CLOSED;
    if (is_patch(head, length, &ret_file->base))
        ret_file->kind = ST_SCHEMA_PATCH;
    return status;
}

static sluice_status read_file(pf_volume *volume, const char *path, pf_buffer *buffer, sluice_error *err)
{
    const sluice_status status = st_document_read(volume, path, STORED_MAX, buffer, err);
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    return pf_fail(err, SLUICE_CORRUPT, "%s is missing", path);
}

static sluice_status check_digest(const char *path, const pf_buffer *text, const pf_sha256 *digest, sluice_error *err)
{
    const pf_sha256 found = pf_sha256_of(text->data, text->length);
    return pf_sha256_equal(&found, digest) ? SLUICE_OK
                                           : pf_fail(err, SLUICE_CORRUPT, "%s does not match its digest", path);
}

static sluice_status read_base(pf_volume *volume, st_schema_text *base, sluice_error *err)
{
    char path[ST_SCHEMA_PATH];
    st_schema_base_path(&base->digest, path);
    PF_TRY(read_file(volume, path, &base->bytes, err));
    return check_digest(path, &base->bytes, &base->digest, err);
}

void st_schema_base_find(pf_volume *volume, const pf_sha256 *identity, st_schema_text *base)
{
    char path[ST_SCHEMA_PATH];
    st_schema_path(identity, path);
    if (read_file(volume, path, &base->bytes, NULL) != SLUICE_OK ||
        !is_patch((const char *)base->bytes.data, base->bytes.length, &base->digest) ||
        read_base(volume, base, NULL) != SLUICE_OK)
        base->bytes.length = 0;
}

/* Replaces a patch by its text. A damaged one gives another text or none, which the caller's digest detects. */
static sluice_status apply_patch(const pf_buffer *base, pf_buffer *buffer, sluice_error *err)
{
    pf_buffer patch = *buffer;
    const unsigned long long size = ZSTD_getFrameContentSize(patch.data + PATCH_HEAD, patch.length - PATCH_HEAD);
    if (size > STORED_MAX)
        return SLUICE_OK;
    *buffer = (pf_buffer){0};
    ZSTD_DCtx *context = ZSTD_createDCtx();
    const sluice_status status = context ? pf_buffer_reserve(buffer, (size_t)size + 1, err) : pf_fail_memory(err);
    if (status == SLUICE_OK && ZSTD_decompress_usingDict(context, buffer->data, (size_t)size, patch.data + PATCH_HEAD,
                                                         patch.length - PATCH_HEAD, base->data, base->length) == size)
        buffer->length = (size_t)size;
    ZSTD_freeDCtx(context);
    pf_buffer_free(&patch);
    return status;
}

static sluice_status read_stored(pf_volume *volume, const pf_sha256 *identity, pf_buffer *buffer, sluice_error *err)
{
    char path[ST_SCHEMA_PATH];
    st_schema_text base = {0};
    sluice_status status;
    st_schema_path(identity, path);
    PF_TRY(read_file(volume, path, buffer, err));
    if (is_patch((const char *)buffer->data, buffer->length, &base.digest)) {
        PF_GOTO(status, done, read_base(volume, &base, err));
        PF_GOTO(status, done, apply_patch(&base.bytes, buffer, err));
    }
    status = check_digest(path, buffer, identity, err);
done:
    pf_buffer_free(&base.bytes);
    return status;
}

#define INDEXED_FROM 256u /* types */

/* Hints cannot show that a table is absent, nor serve the differently ordered schemas of a merge. Without memory the index
 * stays incomplete, and is not used. */
static void index_tables(st_schema *schema)
{
    for (uint32_t i = 0; schema->type_count >= INDEXED_FROM && i < schema->type_count; i++)
        if (pf_number_map_add(&schema->positions, schema->types[i].table, i, NULL) != SLUICE_OK)
            return;
}

sluice_status st_schema_fetch(pf_volume *volume, const pf_sha256 *identity, st_schema **ret_schema, sluice_error *err)
{
    pf_buffer text = {0};
    sluice_status status = read_stored(volume, identity, &text, err);
    if (status == SLUICE_OK)
        status = st_schema_decode(text.data, text.length, ret_schema, err);
    if (status == SLUICE_OK)
        index_tables(*ret_schema);
    pf_buffer_free(&text);
    return status;
}

/* ---- writing ---- */

/* Makes a file that was found durable, and its name. */
static sluice_status rely_on(pf_volume *volume, const char *path, sluice_error *err)
{
    pf_file *file = NULL;
    PF_TRY(pf_open(volume, path, PF_WRITE, &file, err));
    sluice_status status = pf_sync(file, err);
    sluice_status closed = pf_close(file, status == SLUICE_OK ? err : NULL);
    PF_TRY(status);
    PF_TRY(closed);
    return pf_sync_dir(volume, ST_SCHEMA_FOLDER, err);
}

static sluice_status create(pf_volume *volume, const char *path, const pf_buffer *bytes, bool *ret_found,
                            sluice_error *err)
{
    const sluice_status status =
        st_document_create(volume, ST_SCHEMA_FOLDER, path + sizeof ST_SCHEMA_FOLDER, bytes->data, bytes->length, err);
    *ret_found = status == SLUICE_ALREADY_EXISTS;
    if (!*ret_found)
        return status;
    pf_error_clear(err);
    return rely_on(volume, path, err);
}

static sluice_status make_patch(const pf_buffer *text, const st_schema_text *base, pf_buffer *patch, sluice_error *err)
{
    enum { WINDOW_LOG = 27, HASH_LOG = 17 };
    char digest[PF_SHA256_TEXT];
    size_t size = ZSTD_compressBound(text->length);
    pf_sha256_text(&base->digest, digest);
    patch->length = 0;
    PF_TRY(pf_buffer_append_format(patch, err, PATCH_START "%s" PATCH_END, digest));
    PF_TRY(pf_buffer_reserve(patch, size, err));
    ZSTD_CCtx *context = ZSTD_createCCtx();
    if (!context)
        return pf_fail_memory(err);
    /* If one of these fails, the patch is only larger. */
    (void)ZSTD_CCtx_setParameter(context, ZSTD_c_compressionLevel, 1);
    (void)ZSTD_CCtx_setParameter(context, ZSTD_c_windowLog, WINDOW_LOG);
    (void)ZSTD_CCtx_setParameter(context, ZSTD_c_hashLog, HASH_LOG);
    (void)ZSTD_CCtx_refPrefix(context, base->bytes.data, base->bytes.length);
    size = ZSTD_compress2(context, patch->data + patch->length, size, text->data, text->length);
    ZSTD_freeCCtx(context);
    if (ZSTD_isError(size))
        return pf_fail_memory(err);
    patch->length += size;
    return SLUICE_OK;
}

/* Makes the patch in memory, and its base durable. */
static sluice_status prepare_patch(pf_volume *volume, const st_schema_text *text, st_schema_text *base,
                                   pf_buffer *patch, sluice_error *err)
{
    char path[ST_SCHEMA_PATH];
    bool found = false;
    if (base->bytes.length > 0)
        PF_TRY(make_patch(&text->bytes, base, patch, err));
    const bool renews =
        patch->length == 0 || (patch->length > PATCH_FREE && patch->length > text->bytes.length / PATCH_SHARE);
    if (renews) {
        base->bytes.length = 0;
        base->digest = text->digest;
        PF_TRY(pf_buffer_append(&base->bytes, text->bytes.data, text->bytes.length, err));
        PF_TRY(make_patch(&text->bytes, base, patch, err));
    }
    st_schema_base_path(&base->digest, path);
    PF_TRY(create(volume, path, &base->bytes, &found, err));
    PF_TRY(PF_FAILPOINT(SCHEMA_AFTER_BASE, err));
    return renews && found ? read_base(volume, base, err) : SLUICE_OK;
}

sluice_status st_schema_file_write(pf_volume *volume, const st_schema_text *text, st_schema_text *base,
                                   sluice_error *err)
{
    char path[ST_SCHEMA_PATH];
    pf_buffer bytes = {0};
    bool found = false;
    sluice_status status = base ? prepare_patch(volume, text, base, &bytes, err) : SLUICE_OK;
    st_schema_path(&text->digest, path);
    if (status == SLUICE_OK)
        status = create(volume, path, base ? &bytes : &text->bytes, &found, err);
    if (status == SLUICE_OK && found)
        status = read_stored(volume, &text->digest, &bytes, err);
    if (status != SLUICE_OK && base) /* it may have been read from a damaged file */
        base->bytes.length = 0;
    pf_buffer_free(&bytes);
    return status;
}

sluice_status st_schema_store(pf_volume *volume, const st_schema *schema, pf_sha256 *ret_identity, sluice_error *err)
{
    st_schema_text text = {0};
    sluice_status status = st_schema_encode(schema, &text.bytes, err);
    if (status == SLUICE_OK) {
        *ret_identity = text.digest = pf_sha256_of(text.bytes.data, text.bytes.length);
        status = st_schema_file_write(volume, &text, NULL, err);
    }
    pf_buffer_free(&text.bytes);
    return status;
}
