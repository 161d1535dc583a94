/* See host/disk/revision_file.h. */
#include "host/disk/revision_file.h"
#include "host/disk/replace.h"
#include "platform/failpoint.h"
#include "store/format/json.h"
#include "store/fragment/table_files.h"
#include <stdio.h>

#define REVISIONS ".revisions"
#define NOTE_MAX  256u

static const char *id_of(const char *key, host_entry_name name)
{
    (void)snprintf(name, sizeof(host_entry_name), REVISIONS "/%.36s", key);
    return name;
}

/* Taking a missing or damaged file for zero makes the directory the older side. */
static sluice_status read_file(pf_volume *catalog, const char *key, host_revision_note *ret_note, bool *ret_is_intact,
                               sluice_error *err)
{
    host_entry_name id;
    pf_buffer text = {0};
    cJSON *document = NULL;
    sluice_status status;
    PF_GOTO(status, done, host_entry_read(catalog, id_of(key, id), NOTE_MAX, &text, err));
    PF_GOTO(status, done, text.length ? st_json_parse(text.data, text.length, &document, err) : SLUICE_CORRUPT);
    PF_GOTO(status, done, st_json_get_u64(document, "term", &ret_note->revision.term, err));
    PF_GOTO(status, done, st_json_get_u64(document, "number", &ret_note->revision.number, err));
    status = st_json_get_u64(document, "hash", &ret_note->hash, err);
done:
    st_json_free(document);
    pf_buffer_free(&text);
    *ret_is_intact = status == SLUICE_OK;
    if (status != SLUICE_NOT_FOUND && status != SLUICE_CORRUPT)
        return status;
    pf_error_clear(err);
    *ret_note = (host_revision_note){0};
    return SLUICE_OK;
}

sluice_status host_revision_file_read(pf_volume *catalog, const char *key, host_revision_note *ret_note,
                                      sluice_error *err)
{
    return read_file(catalog, key, ret_note, &(bool){false}, err);
}

sluice_status host_revision_file_is_new(pf_volume *catalog, const char *key, bool *ret_is_new, sluice_error *err)
{
    host_revision_note note;
    bool is_intact = false;
    PF_TRY(read_file(catalog, key, &note, &is_intact, err));
    *ret_is_new = is_intact && host_revision_note_is_zero(&note);
    return SLUICE_OK;
}

sluice_status host_revision_files_sync(pf_volume *catalog, sluice_error *err)
{
    bool has_files = false;
    PF_TRY(pf_is_there(catalog, REVISIONS, &has_files, err));
    return has_files ? pf_sync_dir(catalog, REVISIONS, err) : SLUICE_OK;
}

sluice_status host_revision_file_write(pf_volume *catalog, const char *key, const host_revision_note *note,
                                       sluice_error *err)
{
    host_entry_name id;
    pf_buffer text = {0};
    PF_TRY(st_directory_make(catalog, REVISIONS, err));
    PF_TRY(pf_sync_dir(catalog, "", err));
    sluice_status status =
        pf_buffer_append_format(&text, err, "{\"term\":\"%llu\",\"number\":\"%llu\",\"hash\":\"%llu\"}\n",
                                (unsigned long long)note->revision.term, (unsigned long long)note->revision.number,
                                (unsigned long long)note->hash);
    if (status == SLUICE_OK)
        status = host_entry_write(catalog, id_of(key, id), &text, err);
    pf_buffer_free(&text);
    return status;
}

sluice_status host_revision_file_create(pf_volume *catalog, const char *key, sluice_error *err)
{
    host_entry_name id;
    bool exists = false;
    PF_TRY(host_entry_exists(catalog, id_of(key, id), &exists, err));
    if (exists)
        PF_TRY(host_revision_files_sync(catalog, err));
    else
        PF_TRY(host_revision_file_write(catalog, key, &(host_revision_note){0}, err));
    return PF_FAILPOINT(CATALOG_AFTER_REVISION, err);
}

sluice_status host_revision_file_remove(pf_volume *catalog, const char *key, sluice_error *err)
{
    host_entry_name id, path;
    PF_TRY(pf_remove_if_there(catalog, host_entry_file(id_of(key, id), HOST_LIVE, path), err));
    return host_revision_files_sync(catalog, err);
}
