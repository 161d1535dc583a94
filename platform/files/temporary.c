/*
 * Chooses the directory for temporary files, and keeps it free of leftovers (see platform/files/temporary.h).
 */
#include "platform/files/temporary.h"

#include "platform/clock.h"
#include "platform/files/path.h"
#include "platform/linux/kernel.h"

#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PREFIX      "sluice-temporary-"
#define NAME_LENGTH (sizeof PREFIX - 1 + 16) /* with the hexadecimal digits of a random number */
#define ATTEMPTS    8u

/* Another thread may still use an earlier value, so none is freed. It changes only if the directory has become unusable. */
static _Atomic(const char *) offered;

static const char *chosen_by_user(void)
{
    const char *chosen = getenv("TMPDIR");
    return chosen && chosen[0] ? chosen : NULL;
}

const char *pf_temporary_offered(void)
{
    return offered;
}

const char *pf_temporary_directory(void)
{
    if (chosen_by_user())
        return chosen_by_user();
    return offered ? offered : pf_default_scratch_directory();
}

static bool is_writable(const char *directory)
{
    return faccessat(AT_FDCWD, directory, W_OK, AT_EACCESS) == 0;
}

static bool has_directory(void)
{
    return chosen_by_user() || is_writable(pf_temporary_directory());
}

void pf_temporary_offer(const char *path)
{
    char name[PF_SPILL_PATH], directory[PF_SPILL_PATH], *parent = NULL;
    if (!path || strstr(path, "://") || has_directory())
        return;
    (void)snprintf(name, sizeof name, "%s", path);
    for (size_t length = strlen(name); length > 1 && name[length - 1] == '/'; length--)
        name[length - 1] = '\0';
    if (pf_path_folder(name, &parent, NULL) != SLUICE_OK) /* the first temporary file then reports the default */
        return;
    (void)snprintf(directory, sizeof directory, "%s%s", parent, is_writable(parent) ? "" : pf_path_name(name));
    if (is_writable(directory))
        offered = strdup(directory);
    free(parent);
}

void pf_temporary_choose(const char *path)
{
    if (has_directory())
        return;
    pf_temporary_offer(path);
    pf_temporary_offer(".");
    pf_temporary_offer("/tmp/.");
}

sluice_status pf_temporary_check(sluice_error *err)
{
    pf_scratch *file = NULL;
    PF_TRY(pf_scratch_open(&file, err));
    const sluice_status status = pf_scratch_append(file, "", 1, err);
    pf_scratch_close(file);
    return status;
}

/* Opening a draft empties it, and fails if it is in use or belongs to another user. */
static int remove_if_abandoned(void *context, const char *name, bool link)
{
    char target[PF_SPILL_PATH + 64];
    pf_draft *draft = NULL;
    (void)context;
    if (link || strncmp(name, "." PREFIX, sizeof PREFIX) != 0 || strlen(name) != 1 + NAME_LENGTH + strlen(".draft"))
        return 0;
    (void)snprintf(target, sizeof target, "%s/%.*s", pf_temporary_directory(), (int)NAME_LENGTH, name + 1);
    if (pf_draft_open(target, &draft, NULL) == SLUICE_OK)
        pf_draft_close(draft);
    return 0;
}

void pf_temporary_sweep(void)
{
    (void)pf_directory_list(pf_temporary_directory(), remove_if_abandoned, NULL); /* the next sweep tries again */
}

sluice_status pf_draft_open_temporary(pf_draft **ret_draft, sluice_error *err)
{
    char target[PF_SPILL_PATH + 64];
    sluice_status status = SLUICE_ALREADY_EXISTS;
    pf_temporary_sweep();
    /* Another process's sweep can take a new directory before it is locked. */
    for (unsigned i = 0; i < ATTEMPTS && status == SLUICE_ALREADY_EXISTS; i++) {
        (void)snprintf(target, sizeof target, "%s/" PREFIX "%016llx", pf_temporary_directory(),
                       (unsigned long long)pf_random_u64());
        status = pf_draft_open(target, ret_draft, NULL);
    }
    if (status == SLUICE_OK)
        return SLUICE_OK;
    pf_fail(err, SLUICE_IO, "a temporary directory cannot be created (%s)", sluice_status_name(status));
    pf_hint(err, "TMPDIR names the directory for temporary files");
    return SLUICE_IO;
}
