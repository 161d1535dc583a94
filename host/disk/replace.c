/* See host/disk/replace.h. */
#include "host/disk/replace.h"
#include "host/disk/spares.h"
#include "platform/failpoint.h"
#include "store/format/document.h"
#include "store/graph/internal.h"
#include <stdio.h>
#include <string.h>

const char *host_entry_file(const char *id, const char *suffix, host_entry_name name)
{
    (void)snprintf(name, sizeof(host_entry_name), "%.56s%.38s", id, suffix);
    return name;
}

sluice_status host_entry_exists(pf_volume *volume, const char *id, bool *ret_exists, sluice_error *err)
{
    host_entry_name name;
    PF_TRY(pf_is_there(volume, host_entry_file(id, HOST_LIVE, name), ret_exists, err));
    return *ret_exists ? SLUICE_OK : pf_is_there(volume, host_entry_file(id, HOST_NEXT, name), ret_exists, err);
}

/* Returns the name below the folder. */
static const char *split(const char *path, host_entry_name folder)
{
    const char *slash = strrchr(path, '/');
    (void)snprintf(folder, sizeof(host_entry_name), "%.*s", slash ? (int)(slash - path) : 0, path);
    return slash ? slash + 1 : path;
}

/* A writer may delete the first name and rename the second in between, hence the third try. */
sluice_status host_entry_read(pf_volume *volume, const char *id, size_t max, pf_buffer *ret_text, sluice_error *err)
{
    static const char *const suffixes[] = {HOST_LIVE, HOST_NEXT, HOST_LIVE};
    host_entry_name name;
    sluice_status status = SLUICE_NOT_FOUND;
    for (size_t i = 0; i < sizeof suffixes / sizeof *suffixes && status == SLUICE_NOT_FOUND; i++) {
        pf_error_clear(err);
        status = host_spares_read(volume, host_entry_file(id, suffixes[i], name), max, ret_text, err);
    }
    return status;
}

bool host_entry_equal(const pf_buffer *one, const pf_buffer *other)
{
    return one->length == other->length && (one->length == 0 || memcmp(one->data, other->data, one->length) == 0);
}

sluice_status host_entry_settle(pf_volume *volume, const char *id, sluice_error *err)
{
    host_entry_name next, live, folder;
    bool there = false;
    PF_TRY(pf_is_there(volume, host_entry_file(id, HOST_NEXT, next), &there, err));
    if (!there)
        return SLUICE_OK;
    PF_TRY(pf_is_there(volume, host_entry_file(id, HOST_LIVE, live), &there, err));
    PF_TRY(there ? pf_remove(volume, next, err) : pf_publish(volume, next, live, err));
    (void)split(id, folder);
    return pf_sync_dir(volume, folder, err);
}

sluice_status host_entry_write(pf_volume *volume, const char *id, const pf_buffer *text, sluice_error *err)
{
    host_entry_name next, live, folder;
    bool exists = false, replaced = false;
    const char *name = split(host_entry_file(id, HOST_LIVE, live), folder);
    PF_TRY(host_entry_settle(volume, id, err));
    PF_TRY(pf_is_there(volume, live, &exists, err));
    if (!exists)
        return st_document_create(volume, folder, name, text->data, text->length, err);
    PF_TRY(host_spares_replace(volume, live, text, &replaced, err));
    if (replaced)
        return pf_sync_dir(volume, folder, err);
    PF_TRY(st_make_file(volume, host_entry_file(id, HOST_NEXT, next), text->data, text->length, err));
    PF_TRY(pf_sync_dir(volume, folder, err));
    PF_TRY(PF_FAILPOINT(CATALOG_BEFORE_REPLACE, err));
    PF_TRY(pf_remove(volume, live, err));
    PF_TRY(PF_FAILPOINT(CATALOG_DURING_REPLACE, err));
    return host_entry_settle(volume, id, err);
}
