/* See table_files.h. */
#include "store/fragment/table_files.h"
#include "platform/failpoint.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char *const folders[] = {"keys", "deletions", "indexes", "lists", "fragments"};

/* Every edit that is read has a name, and strspn would build a table of 256 entries on each call. */
bool st_is_object_name(const char *text, size_t length)
{
    __extension__ static const bool is_allowed[256] = {['0' ... '9'] = true, ['a' ... 'z'] = true, ['A' ... 'Z'] = true,
                                                       ['-'] = true,         ['_'] = true,         ['.'] = true};
    size_t allowed = 0;
    while (is_allowed[(uint8_t)text[allowed]])
        allowed++;
    return length > 0 && text[0] != '.' && allowed == length;
}

sluice_status st_directory_make(pf_volume *volume, const char *path, sluice_error *err)
{
    sluice_error probe = {0};
    sluice_status status = pf_make_folder(volume, path, &probe);
    if (status == SLUICE_OK || status == SLUICE_ALREADY_EXISTS)
        return SLUICE_OK;
    if (err)
        *err = probe;
    return status;
}

static sluice_status make_directories(pf_volume *volume, uint64_t table, sluice_error *err)
{
    char parent[48], path[64];
    (void)snprintf(parent, sizeof(parent), "tables/%llu", (unsigned long long)table);
    PF_TRY(st_directory_make(volume, parent, err));
    for (size_t i = 0; i < sizeof(folders) / sizeof(folders[0]); i++) {
        (void)snprintf(path, sizeof(path), "%s/%s", parent, folders[i]);
        PF_TRY(st_directory_make(volume, path, err));
    }
    PF_TRY(pf_sync_dir(volume, parent, err));
    return pf_sync_dir(volume, "tables", err);
}

sluice_status st_table_directories_make(pf_volume *volume, uint64_t table, sluice_error *err)
{
    const sluice_status status = make_directories(volume, table, err);
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err); /* gc has just removed the parent (coord/gc/gc_tables.c) */
    return make_directories(volume, table, err);
}

sluice_status st_table_directories_remove(pf_volume *volume, uint64_t table, sluice_error *err)
{
    for (size_t i = sizeof folders / sizeof *folders + 1; i-- > 0;) {
        char path[64];
        (void)snprintf(path, sizeof path, "tables/%llu%s%s", (unsigned long long)table, i ? "/" : "",
                       i ? folders[i - 1] : "");
        const sluice_status status = pf_remove_folder(volume, path, err);
        if (status != SLUICE_OK && status != SLUICE_NOT_FOUND && status != SLUICE_ALREADY_EXISTS)
            return status;
        pf_error_clear(err);
        if (status == SLUICE_ALREADY_EXISTS)
            return i < sizeof folders / sizeof *folders ? st_table_directories_make(volume, table, err) : SLUICE_OK;
    }
    return SLUICE_OK;
}

/* Also for a declared table: a graph that release 0.3.0 restored from S3 lacks the directories of empty ones. */
sluice_status st_table_file_create(pf_volume *volume, const char *path, pf_file **ret_file, sluice_error *err)
{
    const sluice_status status = pf_create(volume, path, ret_file, err);
    if (status != SLUICE_NOT_FOUND || strncmp(path, "tables/", strlen("tables/")) != 0)
        return status;
    const uint64_t table = strtoull(path + strlen("tables/"), NULL, 10);
    pf_error_clear(err);
    PF_TRY(st_table_directories_make(volume, table, err));
    PF_TRY(PF_FAILPOINT(TABLE_AFTER_DIRECTORIES, err));
    return pf_create(volume, path, ret_file, err);
}
