/* See host/catalog/entry.h. */
#include "host/catalog/entry.h"
#include "platform/failpoint.h"
#include "store/format/document.h"
#include "store/graph/internal.h"
#include <stdio.h>

typedef char entry_name[PF_ID_TEXT + 8];

static const char *name_of(const char *id, const char *suffix, entry_name name)
{
    (void)snprintf(name, sizeof(entry_name), "%s%s", id, suffix);
    return name;
}

static sluice_status delete_garbage(pf_volume *catalog, const char *id, const char *suffix, sluice_error *err)
{
    entry_name entry;
    bool there = false;
    PF_TRY(pf_is_there(catalog, name_of(id, suffix, entry), &there, err));
    if (!there)
        return SLUICE_OK;
    PF_TRY(pf_sync_dir(catalog, "", err)); /* the entry must not come back as ID.json */
    PF_TRY(st_remove_tree(catalog, id, err));
    PF_TRY(pf_sync_dir(catalog, "", err));
    PF_TRY(PF_FAILPOINT(CATALOG_AFTER_DELETE, err));
    return pf_remove(catalog, entry, err);
}

static sluice_status make_graph(pf_volume *catalog, const char *id, const pf_buffer *entry, host_init_fn *init,
                                const void *context, sluice_error *err)
{
    entry_name draft, published;
    PF_TRY(delete_garbage(catalog, id, ".new", err));
    PF_TRY(st_make_file(catalog, name_of(id, ".new", draft), entry->data, entry->length, err));
    PF_TRY(pf_sync_dir(catalog, "", err));
    PF_TRY(init(context, err));
    (void)st_reserve_make(catalog, NULL); /* advisory */
    PF_TRY(PF_FAILPOINT(CATALOG_BEFORE_PUBLISH, err));
    PF_TRY(pf_publish(catalog, draft, name_of(id, ".json", published), err));
    return PF_FAILPOINT(CATALOG_AFTER_PUBLISH, err);
}

sluice_status host_entry_create(pf_volume *catalog, const char *id, const pf_buffer *entry, host_init_fn *init,
                                const void *context, sluice_error *err)
{
    entry_name published;
    bool exists = false;
    PF_TRY(pf_is_there(catalog, name_of(id, ".json", published), &exists, err));
    sluice_status status = exists ? SLUICE_OK : make_graph(catalog, id, entry, init, context, err);
    if (status != SLUICE_OK)
        (void)delete_garbage(catalog, id, ".new", NULL); /* else at the next start or reload */
    return status == SLUICE_OK ? pf_sync_dir(catalog, "", err) : status;
}

sluice_status host_entry_remove(pf_volume *catalog, const char *id, sluice_error *err)
{
    entry_name published, gone;
    bool exists = false;
    PF_TRY(pf_is_there(catalog, name_of(id, ".json", published), &exists, err));
    if (exists)
        PF_TRY(pf_publish(catalog, published, name_of(id, ".gone", gone), err));
    PF_TRY(PF_FAILPOINT(CATALOG_AFTER_RETIRE, err));
    PF_TRY(delete_garbage(catalog, id, ".gone", err));
    return delete_garbage(catalog, id, ".new", err);
}
