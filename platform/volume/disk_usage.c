/* See platform/volume/disk_usage.h. */
#include "platform/volume/disk_usage.h"
#include "platform/volume/duplicates.h"
#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define DEPTH_MAX  16u
#define PATH_BYTES 512u

struct pf_usage_walk {
    DIR *stack[DEPTH_MAX];
    unsigned depth;
    uint64_t exempt_max;
    uint64_t transient_left, copies_left; /* bytes that may still be omitted */
    pf_usage_filter *counts;              /* or NULL */
    const void *context;
    char path[PATH_BYTES];         /* of the current entry, for the filter */
    size_t lengths[DEPTH_MAX + 1]; /* of its directory's part of that, by depth */
    bool in_attempts;
    bool omits_duplicates;
    bool in_fragments; /* the walk is in tables/<table>/fragments */
    uint64_t table;    /* of the directory at the second level, in tables/ and derived/ */
    pf_duplicates duplicates;
    dev_t device;
    uint64_t bytes;
};

static const char *excluded;
static uint64_t transient_max, copies_max;
static bool omits_stored;

void pf_usage_exclude(const char *name)
{
    excluded = name;
}

void pf_usage_omit_transient(uint64_t most)
{
    transient_max = most;
}

void pf_usage_omit_copies(uint64_t most, bool stored_too)
{
    copies_max = most;
    omits_stored = stored_too;
}

static bool is_omitted_copy(const char *name)
{
    return strncmp(name, PF_INPUT_COPY, strlen(PF_INPUT_COPY)) == 0 || (omits_stored && strstr(name, PF_INPUT_STORED));
}

static bool descend(pf_usage_walk *walk, int parent, const char *name)
{
    int fd = walk->depth < DEPTH_MAX ? openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC) : -1;
    DIR *directory = fd >= 0 ? fdopendir(fd) : NULL;
    if (directory)
        walk->stack[walk->depth++] = directory;
    else if (fd >= 0)
        (void)close(fd);
    return directory != NULL;
}

pf_usage_walk *pf_usage_open(const char *path)
{
    struct stat st;
    pf_usage_walk *walk = calloc(1, sizeof *walk);
    if (!walk || lstat(path, &st) != 0 || !descend(walk, AT_FDCWD, path)) {
        free(walk);
        return NULL;
    }
    walk->device = st.st_dev;
    walk->bytes = (uint64_t)st.st_blocks * 512;
    return walk;
}

void pf_usage_omit_duplicates(pf_usage_walk *walk, uint64_t most)
{
    if (!walk)
        return;
    walk->exempt_max = most;
    walk->omits_duplicates = most > 0;
    if (most == 0)
        return;
    walk->transient_left = transient_max;
    walk->copies_left = copies_max;
}

/* Returns what *left does not cover. */
static uint64_t omit_from(uint64_t *left, uint64_t bytes)
{
    const uint64_t omitted = bytes < *left ? bytes : *left;
    *left -= omitted;
    return bytes - omitted;
}

/* A path that is too long is truncated; no file of a graph has one. */
static bool passes_filter(pf_usage_walk *walk, const char *name)
{
    if (!walk->counts)
        return true;
    const size_t start = walk->lengths[walk->depth - 1];
    (void)snprintf(walk->path + start, sizeof walk->path - start, "%s%s", start > 0 ? "/" : "", name);
    walk->lengths[walk->depth] = strlen(walk->path);
    return walk->counts(walk->context, walk->path);
}

static void count_entry(pf_usage_walk *walk, const char *name, uint64_t bytes)
{
    if (walk->depth == 1)
        walk->in_attempts = strcmp(name, "attempts") == 0;
    else if (walk->in_attempts && strstr(name, PF_TRANSIENT))
        bytes = omit_from(&walk->transient_left, bytes);
    else if (walk->in_attempts && is_omitted_copy(name))
        bytes = omit_from(&walk->copies_left, bytes);
    walk->bytes += bytes;
}

static void note_entry(pf_usage_walk *walk, const char *name, uint64_t bytes)
{
    if (walk->depth == 2)
        walk->table = strtoull(name, NULL, 10);
    else if (walk->depth == 3)
        walk->in_fragments = strcmp(name, "fragments") == 0;
    else if (walk->depth == 4) /* without memory, the remaining files count in full */
        walk->omits_duplicates = pf_duplicates_add(&walk->duplicates, walk->table, walk->in_fragments, name, bytes);
}

bool pf_usage_step(pf_usage_walk *walk, uint64_t *budget)
{
    while (walk->depth > 0 && *budget > 0) {
        DIR *directory = walk->stack[walk->depth - 1];
        const struct dirent *entry = readdir(directory);
        struct stat st;
        if (!entry) {
            (void)closedir(walk->stack[--walk->depth]);
            continue;
        }
        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0)
            continue;
        --*budget;
        if (walk->depth == 1 && excluded && strcmp(entry->d_name, excluded) == 0)
            continue;
        /* NOLINTNEXTLINE(clang-analyzer-unix.StdCLibraryFunctions): an open directory has a descriptor */
        if (fstatat(dirfd(directory), entry->d_name, &st, AT_SYMLINK_NOFOLLOW) != 0 ||
            (S_ISDIR(st.st_mode) && st.st_dev != walk->device))
            continue;
        const bool counts = passes_filter(walk, entry->d_name);
        if (counts)
            count_entry(walk, entry->d_name, (uint64_t)st.st_blocks * 512);
        if (walk->omits_duplicates && (counts || S_ISDIR(st.st_mode)))
            note_entry(walk, entry->d_name, (uint64_t)st.st_blocks * 512);
        if (S_ISDIR(st.st_mode))
            (void)descend(walk, dirfd(directory), entry->d_name);
    }
    return walk->depth == 0;
}

uint64_t pf_usage_total(const pf_usage_walk *walk)
{
    return walk ? walk->bytes : 0;
}

uint64_t pf_usage_close(pf_usage_walk *walk)
{
    if (!walk)
        return 0;
    const uint64_t duplicates = pf_duplicates_finish(&walk->duplicates);
    const uint64_t counted = walk->bytes - (duplicates < walk->exempt_max ? duplicates : walk->exempt_max);
    while (walk->depth > 0)
        (void)closedir(walk->stack[--walk->depth]);
    free(walk);
    return counted;
}

uint64_t pf_folder_charge(const char *path, uint64_t quota, uint64_t *ret_exempt)
{
    uint64_t budget = UINT64_MAX;
    pf_usage_walk *walk = pf_usage_open(path);
    pf_usage_omit_duplicates(walk, quota);
    if (walk)
        (void)pf_usage_step(walk, &budget);
    const uint64_t total = pf_usage_total(walk), counted = pf_usage_close(walk);
    *ret_exempt = total - counted;
    return counted;
}

uint64_t pf_folder_charge_if(const char *path, uint64_t quota, pf_usage_filter *counts, const void *context)
{
    uint64_t budget = UINT64_MAX;
    pf_usage_walk *walk = pf_usage_open(path);
    if (!walk)
        return 0;
    pf_usage_omit_duplicates(walk, quota);
    walk->counts = counts;
    walk->context = context;
    (void)pf_usage_step(walk, &budget);
    return pf_usage_close(walk);
}

uint64_t pf_folder_bytes(const char *path)
{
    return pf_folder_charge(path, 0, &(uint64_t){0});
}
