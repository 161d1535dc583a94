/* The home of a hosted graph (host/disk/bucket.h). Like all of the cache, it may be deleted while no host runs. */
#include "host/disk/bucket.h"
#include "platform/digest.h"
#include "platform/s3/cache_directory.h"
#include "platform/s3/s3.h"
#include "store/format/document.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NAME_BYTES 80
#define ID_FILE    "cache/id"

static sluice_status make(pf_volume *cache, const char *name, const char *suffix, pf_kind kind, sluice_error *err)
{
    char path[2 * NAME_BYTES];
    pf_file *file = NULL;

    (void)snprintf(path, sizeof path, "%s%s", name, suffix);
    sluice_status status =
        kind == PF_KIND_FOLDER ? pf_make_folder(cache, path, err) : pf_create(cache, path, &file, err);
    if (status != SLUICE_ALREADY_EXISTS)
        return status == SLUICE_OK ? pf_close(file, err) : status;
    pf_error_clear(err);
    return SLUICE_OK;
}

sluice_status host_home_of(const char *path, char **ret_home, sluice_error *err)
{
    char hash[PF_XXH128_TEXT], name[NAME_BYTES], *top = NULL;
    pf_volume *cache = NULL;
    sluice_status status;

    if (!pf_is_s3_url(path))
        return (*ret_home = strdup(path)) ? SLUICE_OK : pf_fail_memory(err);
    pf_xxh128_text(pf_xxh128_of(path, strlen(path)), hash);
    (void)snprintf(name, sizeof name, "hosted-%s", hash);
    PF_GOTO(status, done, pf_cache_directory(&top, err));
    PF_GOTO(status, done, pf_volume_open(top, PF_WRITE, &cache, err));
    PF_GOTO(status, done, make(cache, name, "", PF_KIND_FOLDER, err));
    PF_GOTO(status, done, make(cache, name, "/cache", PF_KIND_FOLDER, err));
    PF_GOTO(status, done, make(cache, name, "/locks", PF_KIND_FOLDER, err));
    PF_GOTO(status, done, make(cache, name, "/locks/graph", PF_KIND_FILE, err));
    if (asprintf(ret_home, "%s/%s", top, name) < 0)
        status = pf_fail_memory(err);
done:
    pf_volume_close(cache);
    free(top);
    return status;
}

sluice_status host_attempts_open(const char *path, pf_volume **ret_volume, sluice_error *err)
{
    char *home = NULL, *cache = NULL;

    if (!pf_is_s3_url(path))
        return pf_volume_open(path, PF_READ, ret_volume, err);
    PF_TRY(host_home_of(path, &home, err));
    const int length = asprintf(&cache, "%s/" PF_CACHE_LAYOUT, home);
    free(home);
    if (length < 0)
        return pf_fail_memory(err);
    const sluice_status status = pf_volume_open(cache, PF_READ, ret_volume, err);
    free(cache);
    return status;
}

sluice_status host_bucket_check(const char *path, const char *aws_profile, sluice_error *err)
{
    if (!pf_is_s3_url(path))
        return SLUICE_OK;
    PF_TRY(pf_s3_check(path, aws_profile, err));
    return pf_cache_directory_check(err);
}

void host_home_read_id(pf_volume *home, pf_id *id)
{
    pf_buffer bytes = {0};
    if (st_document_read(home, ID_FILE, sizeof *id, &bytes, NULL) == SLUICE_OK && bytes.length == sizeof *id)
        memcpy(id, bytes.data, sizeof *id);
    pf_buffer_free(&bytes);
}

void host_home_keep_id(const char *home, const pf_id *id)
{
    pf_volume *volume = NULL;
    pf_id kept = {0};
    if (pf_volume_open(home, PF_WRITE, &volume, NULL) != SLUICE_OK)
        return;
    host_home_read_id(volume, &kept);
    if (!pf_id_equal(&kept, id) && pf_remove_if_there(volume, ID_FILE, NULL) == SLUICE_OK)
        (void)st_document_create(volume, "cache", "id", id, sizeof *id, NULL);
    pf_volume_close(volume);
}
