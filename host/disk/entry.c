/* See host/disk/entry.h. */
#include "host/disk/entry.h"
#include "host/disk/revision_file.h"
#include "platform/failpoint.h"
#include "platform/volume/full_disk.h"
#include "store/format/document.h"
#include "store/graph/internal.h"
#include <stdio.h>
#include <string.h>

#define REMOVED    ".removed-"
#define TOMBSTONES ".removed"
#define RETIRED    ".retired"
#define SWAP       ".swap"

const char *host_removed_suffix(uint64_t until, host_entry_name suffix)
{
    (void)snprintf(suffix, sizeof(host_entry_name), REMOVED "%llu", (unsigned long long)until);
    return suffix;
}

/* ---- tombstones ---- */

static sluice_status need_folder(pf_volume *catalog, const char *name, sluice_error *err)
{
    bool there = false;
    PF_TRY(pf_is_there(catalog, name, &there, err));
    if (there || pf_make_folder(catalog, name, NULL) == SLUICE_OK)
        return SLUICE_OK;
    return pf_stat_path(catalog, name, &(pf_stat){0}, err); /* another removal may have made it */
}

static sluice_status remove_retired(pf_volume *catalog, const char *id, sluice_error *err)
{
    host_entry_name name;
    bool there = false;
    (void)snprintf(name, sizeof name, RETIRED "/%.36s", id);
    PF_TRY(pf_is_there(catalog, name, &there, err));
    if (!there)
        return SLUICE_OK;
    PF_TRY(pf_remove(catalog, name, err));
    return pf_sync_dir(catalog, RETIRED, err);
}

/* Called after the removal has committed, so a backup that has copied the graph has written its id by now. A repeated
 * removal may leave a second tombstone. The caller syncs the catalog. */
static sluice_status leave_tombstone(pf_volume *catalog, const char *id, bool *ret_left, sluice_error *err)
{
    host_entry_name name;
    pf_file *file = NULL;
    bool there = false;
    PF_TRY(PF_FAILPOINT(CATALOG_BEFORE_TOMBSTONE, err));
    PF_TRY(pf_is_there(catalog, HOST_BACKUP_ID HOST_LIVE, ret_left, err));
    if (!*ret_left) /* the restore of one graph writes no id */
        PF_TRY(pf_is_there(catalog, HOST_BACKUP_LOCK, ret_left, err));
    if (!*ret_left)
        return SLUICE_OK;
    PF_TRY(need_folder(catalog, TOMBSTONES, err));
    PF_TRY(need_folder(catalog, RETIRED, err));
    (void)snprintf(name, sizeof name, TOMBSTONES "/%.36s-%lld", id, (long long)(pf_wall_us() / 1000000));
    PF_TRY(pf_is_there(catalog, name, &there, err));
    if (!there)
        PF_TRY(pf_create(catalog, name, &file, err));
    PF_TRY(pf_close(file, err));
    return pf_sync_dir(catalog, TOMBSTONES, err);
}

typedef struct forgetting {
    pf_volume *catalog;
    const char *id;  /* NULL: any */
    uint64_t before; /* seconds since 1970 */
    bool expires;    /* the graph's retired entry and revision go too */
} forgetting;

bool host_tombstone_is_older(const char *name, uint64_t before)
{
    uint64_t time = 0;
    return strlen(name) > PF_ID_TEXT && st_json_text_is_u64(name + PF_ID_TEXT, &time) && time < before;
}

static sluice_status forget_if_chosen(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    const forgetting *chosen = context;
    host_entry_name path;
    if (kind != PF_KIND_FILE || !host_tombstone_is_older(name, chosen->before) ||
        (chosen->id && strncmp(name, chosen->id, PF_ID_TEXT - 1) != 0))
        return SLUICE_OK;
    if (chosen->expires) {
        PF_TRY(remove_retired(chosen->catalog, name, err));
        PF_TRY(host_revision_file_remove(chosen->catalog, name, err));
    }
    (void)snprintf(path, sizeof path, TOMBSTONES "/%.80s", name);
    PF_TRY(pf_remove(chosen->catalog, path, err));
    return PF_FAILPOINT(CATALOG_AFTER_FORGET, err);
}

/* Syncs even if it finds none, because an earlier call may have died before its sync. */
static sluice_status remove_tombstones(forgetting chosen, sluice_error *err)
{
    pf_volume *catalog = chosen.catalog;
    bool there = false;
    PF_TRY(pf_is_there(catalog, TOMBSTONES, &there, err));
    if (!there)
        return SLUICE_OK;
    PF_TRY(pf_list(catalog, TOMBSTONES, forget_if_chosen, &chosen, err));
    return pf_sync_dir(catalog, TOMBSTONES, err);
}

sluice_status host_tombstones_expire(pf_volume *catalog, const char *id, uint64_t before, sluice_error *err)
{
    return remove_tombstones((forgetting){.catalog = catalog, .id = id, .before = before, .expires = true}, err);
}

sluice_status host_tombstones_each(pf_volume *catalog, pf_list_fn *each, void *context, sluice_error *err)
{
    return pf_list_if_there(catalog, TOMBSTONES, each, context, err);
}

/* A tombstone beside the entry would make a later loss look like a removal. The retired entry must outlast a crash that
 * precedes the new one. */
sluice_status host_entry_restore(pf_volume *catalog, const char *id, const pf_buffer *entry, sluice_error *err)
{
    bool exists = false;
    PF_TRY(remove_tombstones((forgetting){.catalog = catalog, .id = id, .before = UINT64_MAX}, err));
    (void)st_reserve_make(catalog, NULL); /* advisory */
    PF_TRY(host_entry_exists(catalog, id, &exists, err));
    if (!exists) /* only then, because a full disk must not stop the replacement of an entry */
        PF_TRY(host_revision_file_create(catalog, id, err));
    PF_TRY(host_entry_write(catalog, id, entry, err));
    PF_TRY(PF_FAILPOINT(HOST_RESTORE_AFTER_ENTRY, err));
    return remove_retired(catalog, id, err);
}

/* ---- creating and removing ---- */

/* Any other revision belongs to a record in a backup, and stays as long as the graph's tombstone. */
static sluice_status remove_zero_revision(pf_volume *catalog, const char *id, sluice_error *err)
{
    host_revision_note note;
    PF_TRY(host_revision_file_read(catalog, id, &note, err));
    return host_revision_note_is_zero(&note) ? host_revision_file_remove(catalog, id, err) : SLUICE_OK;
}

static sluice_status delete_garbage(pf_volume *catalog, const char *id, const char *suffix, sluice_error *err)
{
    host_entry_name entry, retired;
    bool there = false, recorded = false;
    PF_TRY(pf_is_there(catalog, host_entry_file(id, suffix, entry), &there, err));
    if (!there)
        return SLUICE_OK;
    PF_TRY(pf_sync_dir(catalog, "", err)); /* the entry must not come back as ID.json */
    PF_TRY(st_remove_tree(catalog, id, err));
    if (strcmp(suffix, HOST_GONE) == 0) /* only now, when even a full disk has room */
        PF_TRY(leave_tombstone(catalog, id, &recorded, err));
    PF_TRY(pf_sync_dir(catalog, "", err));
    PF_TRY(PF_FAILPOINT(CATALOG_AFTER_DELETE, err));
    if (!recorded) {
        PF_TRY(remove_zero_revision(catalog, id, err));
        return pf_remove(catalog, entry, err);
    }
    PF_TRY(remove_retired(catalog, id, err));
    PF_TRY(pf_publish(catalog, entry, host_entry_file(RETIRED "/", id, retired), err));
    return pf_sync_dir(catalog, RETIRED, err);
}

static sluice_status make_graph(pf_volume *catalog, const char *id, const pf_buffer *entry, host_init_fn *init,
                                const void *context, sluice_error *err)
{
    host_entry_name draft, published;
    PF_TRY(delete_garbage(catalog, id, ".new", err));
    PF_TRY(st_make_file(catalog, host_entry_file(id, ".new", draft), entry->data, entry->length, err));
    PF_TRY(pf_sync_dir(catalog, "", err));
    PF_TRY(init(context, err));
    PF_TRY(host_revision_file_create(catalog, id, err));
    (void)st_reserve_make(catalog, NULL); /* advisory */
    PF_TRY(PF_FAILPOINT(CATALOG_BEFORE_PUBLISH, err));
    PF_TRY(pf_publish(catalog, draft, host_entry_file(id, HOST_LIVE, published), err));
    return PF_FAILPOINT(CATALOG_AFTER_PUBLISH, err);
}

sluice_status host_entry_create(pf_volume *catalog, const char *id, const pf_buffer *entry, host_init_fn *init,
                                const void *context, sluice_error *err)
{
    host_entry_name published;
    bool exists = false;
    PF_TRY(pf_is_there(catalog, host_entry_file(id, HOST_LIVE, published), &exists, err));
    sluice_status status = exists ? SLUICE_OK : make_graph(catalog, id, entry, init, context, err);
    if (status != SLUICE_OK)
        (void)delete_garbage(catalog, id, ".new", NULL); /* else at the next start or reload */
    return status == SLUICE_OK ? pf_sync_dir(catalog, "", err) : status;
}

/* The removal of a graph that has lost its entry leaves only a tombstone. */
static sluice_status remove_if_lost(pf_volume *catalog, const char *id, sluice_error *err)
{
    host_entry_name name;
    bool gone = false, draft = false, recorded = false;
    PF_TRY(pf_is_there(catalog, host_entry_file(id, HOST_GONE, name), &gone, err));
    PF_TRY(pf_is_there(catalog, host_entry_file(id, ".new", name), &draft, err));
    if (gone || draft)
        return SLUICE_OK;
    PF_TRY(leave_tombstone(catalog, id, &recorded, err));
    if (recorded) /* a runner may have died just after retiring the entry */
        PF_TRY(pf_sync_dir(catalog, RETIRED, err));
    return pf_sync_dir(catalog, "", err);
}

sluice_status host_entry_remove(pf_volume *catalog, const char *id, sluice_error *err)
{
    host_entry_name published, gone;
    bool exists = false;
    PF_TRY(pf_is_there(catalog, host_entry_file(id, HOST_LIVE, published), &exists, err));
    if (exists)
        PF_TRY(pf_publish(catalog, published, host_entry_file(id, HOST_GONE, gone), err));
    else
        PF_TRY(remove_if_lost(catalog, id, err));
    PF_TRY(PF_FAILPOINT(CATALOG_AFTER_RETIRE, err));
    PF_TRY(delete_garbage(catalog, id, HOST_GONE, err));
    return delete_garbage(catalog, id, ".new", err);
}

sluice_status host_entry_move(pf_volume *catalog, const char *id, const char *from, const char *to, sluice_error *err)
{
    host_entry_name source, target;
    bool moved = false;
    PF_TRY(pf_is_there(catalog, host_entry_file(id, to, target), &moved, err));
    if (!moved)
        PF_TRY(pf_publish(catalog, host_entry_file(id, from, source), target, err));
    PF_TRY(PF_FAILPOINT(CATALOG_AFTER_MOVE, err));
    return pf_sync_dir(catalog, "", err);
}

sluice_status host_entry_expire(pf_volume *catalog, const char *id, uint64_t removed_until, sluice_error *err)
{
    host_entry_name suffix, source, target;
    PF_TRY(pf_publish(catalog, host_entry_file(id, host_removed_suffix(removed_until, suffix), source),
                      host_entry_file(id, HOST_GONE, target), err));
    return PF_FAILPOINT(CATALOG_AFTER_MOVE, err);
}

/* ---- listing ---- */

typedef struct entry_walk {
    host_entry_fn *each;
    void *context;
    host_entry entry; /* the names of one id follow each other; id "": none yet */
} entry_walk;

static sluice_status end_entry(entry_walk *walk, sluice_error *err)
{
    host_entry entry = walk->entry;
    walk->entry = (host_entry){0};
    entry.unsettled &= entry.live || (entry.directory && host_entry_is_missing(&entry));
    entry.live |= entry.unsettled;
    return entry.directory || !host_entry_is_missing(&entry) ? walk->each(walk->context, &entry, err) : SLUICE_OK;
}

static sluice_status take_name(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    entry_walk *walk = context;
    host_entry *entry = &walk->entry;
    char id[sizeof entry->id];
    pf_id parsed;
    uint64_t until = 0;
    (void)snprintf(id, kind == PF_KIND_FOLDER ? sizeof id : PF_ID_TEXT, "%s", name);
    if (kind == PF_KIND_FOLDER ? name[0] == '.' || strcmp(name, "lost+found") == 0
                               : kind != PF_KIND_FILE || !pf_id_parse(id, &parsed))
        return SLUICE_OK;
    if (strcmp(id, entry->id) != 0)
        PF_TRY(end_entry(walk, err));
    memcpy(entry->id, id, strlen(id) + 1);
    const char *suffix = name + strlen(id);
    entry->directory |= kind == PF_KIND_FOLDER;
    entry->live |= strcmp(suffix, HOST_LIVE) == 0;
    entry->unsettled |= strcmp(suffix, HOST_NEXT) == 0;
    entry->garbage |= strcmp(suffix, ".new") == 0 || strcmp(suffix, HOST_GONE) == 0;
    if (strncmp(suffix, REMOVED, strlen(REMOVED)) == 0 && st_json_text_is_u64(suffix + strlen(REMOVED), &until) &&
        until < INT64_MAX / 1000000)
        entry->removed_until = until;
    return SLUICE_OK;
}

sluice_status host_entries_each(pf_volume *catalog, host_entry_fn *each, void *context, sluice_error *err)
{
    entry_walk walk = {.each = each, .context = context};
    PF_TRY(pf_list(catalog, "", take_name, &walk, err));
    return end_entry(&walk, err);
}

static sluice_status match_id(void *context, const host_entry *entry, sluice_error *err)
{
    host_entry *wanted = context;
    (void)err;
    if (strcmp(entry->id, wanted->id) == 0)
        *wanted = *entry;
    return SLUICE_OK;
}

/* A listing can miss an entry that is being replaced, so that is looked for by its name. */
sluice_status host_entry_find(pf_volume *catalog, const char *id, host_entry *ret_entry, sluice_error *err)
{
    *ret_entry = (host_entry){0};
    (void)snprintf(ret_entry->id, sizeof ret_entry->id, "%s", id);
    PF_TRY(host_entry_exists(catalog, id, &ret_entry->live, err));
    return ret_entry->live ? SLUICE_OK : host_entries_each(catalog, match_id, ret_entry, err);
}

/* Replaces the prefix with the first name that has it. */
static sluice_status match_prefix(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    char *prefix = context;
    (void)kind, (void)err;
    if (strncmp(name, prefix, strlen(prefix)) != 0)
        return SLUICE_OK;
    (void)snprintf(prefix, sizeof(host_entry_name), "%s", name);
    return SLUICE_ALREADY_EXISTS;
}

static sluice_status has_prefix(pf_volume *catalog, const char *folder, const char *id, const char *suffix,
                                host_entry_name ret_name, bool *ret_found, sluice_error *err)
{
    (void)host_entry_file(id, suffix, ret_name);
    sluice_status status = pf_list_if_there(catalog, folder, match_prefix, ret_name, err);
    *ret_found = status == SLUICE_ALREADY_EXISTS;
    return *ret_found ? SLUICE_OK : status;
}

/* Tries the names in the order in which they replace each other, so a concurrent removal hides nothing. */
sluice_status host_entry_read_last(pf_volume *catalog, const char *id, bool listed, pf_buffer *ret_text, bool *ret_live,
                                   sluice_error *err)
{
    host_entry_name names[3];
    bool kept = false;
    sluice_status status = host_entry_read(catalog, id, HOST_ENTRY_MAX, ret_text, err);
    *ret_live = status == SLUICE_OK;
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    if (listed)
        PF_TRY(has_prefix(catalog, "", id, REMOVED, names[0], &kept, err));
    (void)host_entry_file(id, HOST_GONE, names[1]);
    (void)host_entry_file(RETIRED "/", id, names[2]);
    for (size_t i = !kept; i < sizeof names / sizeof *names && status == SLUICE_NOT_FOUND; i++) {
        pf_error_clear(err);
        status = st_document_read(catalog, names[i], HOST_ENTRY_MAX, ret_text, err);
    }
    return status;
}

static sluice_status find_removed_file(pf_volume *catalog, const char *id, host_entry_name ret_name, sluice_error *err)
{
    bool found = false;
    PF_TRY(has_prefix(catalog, "", id, REMOVED, ret_name, &found, err));
    if (!found)
        PF_TRY(pf_is_there(catalog, host_entry_file(id, HOST_GONE, ret_name), &found, err));
    if (!found)
        (void)host_entry_file(RETIRED "/", id, ret_name);
    return SLUICE_OK;
}

/* An exchange cannot bring back a name that a concurrent purge has taken away. */
sluice_status host_entry_exchange_removed(pf_volume *catalog, const char *id, const pf_buffer *entry, sluice_error *err)
{
    host_entry_name name;
    bool has_garbage = false;
    PF_TRY(pf_is_there(catalog, SWAP, &has_garbage, err));
    if (has_garbage)
        PF_TRY(pf_remove(catalog, SWAP, err));
    PF_TRY(st_make_file(catalog, SWAP, entry->data, entry->length, err));
    PF_TRY(find_removed_file(catalog, id, name, err));
    PF_TRY(PF_FAILPOINT(CATALOG_BEFORE_EXCHANGE, err));
    PF_TRY(pf_exchange(catalog, SWAP, name, err));
    PF_TRY(PF_FAILPOINT(CATALOG_AFTER_EXCHANGE, err));
    if (strchr(name, '/'))
        PF_TRY(pf_sync_dir(catalog, RETIRED, err));
    PF_TRY(pf_sync_dir(catalog, "", err));
    return pf_remove(catalog, SWAP, err);
}

/* Checks the records in the order in which they replace each other. */
sluice_status host_entry_was_removed(pf_volume *catalog, const char *id, bool *ret_removed, sluice_error *err)
{
    host_entry_name name;
    PF_TRY(has_prefix(catalog, "", id, REMOVED, name, ret_removed, err));
    if (!*ret_removed)
        PF_TRY(pf_is_there(catalog, host_entry_file(id, HOST_GONE, name), ret_removed, err));
    return *ret_removed ? SLUICE_OK : has_prefix(catalog, TOMBSTONES, id, "-", name, ret_removed, err);
}

/* ---- graphs that another directory has removed ---- */

sluice_status host_retired_each(pf_volume *catalog, pf_list_fn *each, void *context, sluice_error *err)
{
    return pf_list_if_there(catalog, RETIRED, each, context, err);
}

sluice_status host_retired_adopt(pf_volume *catalog, const char *id, const pf_buffer *entry, sluice_error *err)
{
    pf_buffer text = {0};
    const sluice_status status = host_entry_read_last(catalog, id, true, &text, &(bool){false}, err);
    pf_buffer_free(&text);
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    PF_TRY(need_folder(catalog, RETIRED, err));
    PF_TRY(pf_sync_dir(catalog, "", err));
    PF_TRY(st_document_create(catalog, RETIRED, id, entry->data, entry->length, err));
    return PF_FAILPOINT(HOST_RESTORE_AFTER_ENTRY, err);
}

sluice_status host_retired_forget(pf_volume *catalog, const char *id, sluice_error *err)
{
    host_entry_name name;
    bool is_retired = false, has_tombstone = false;
    PF_TRY(pf_is_there(catalog, host_entry_file(RETIRED "/", id, name), &is_retired, err));
    if (!is_retired)
        return SLUICE_OK;
    PF_TRY(has_prefix(catalog, TOMBSTONES, id, "-", name, &has_tombstone, err));
    return has_tombstone ? SLUICE_OK : remove_retired(catalog, id, err);
}
