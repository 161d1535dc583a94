/*
 * A search is a queue of steps, each a path and the rest of the pattern. A directory is entered at most once for each
 * rest, so links cause neither cycles nor exponential work. Steps through links come last, so a directory is entered by
 * its real path if the search reaches that.
 *
 * python/sluice/_paths.py repeats these rules for clients that lack the library; tests/python/test_paths.py compares them.
 */
#include "platform/files/expand.h"
#include "platform/arena.h"
#include "platform/array.h"
#include "platform/digest.h"
#include "platform/files/path.h"
#include "platform/files/pattern.h"
#include "platform/files/user_tree.h"
#include "platform/linux/kernel.h"
#include "platform/number_map.h"
#include <errno.h>
#include <sys/stat.h>

typedef struct step {
    pf_found found;
    const char *rest; /* of the pattern; "": the path is an input */
    size_t matched;   /* the length of the path's prefix that the pattern chose */
} step;

typedef struct search {
    pf_arena arena;
    PF_ARRAY(step) queues[2], entered, results; /* the second queue has the steps through links */
    pf_number_map positions;                    /* in `entered` */
    step at;
    struct stat except;
    bool directories_only, matches;
} search;

static sluice_status fail_listing(const char *path, int error_number, sluice_error *err)
{
    if (error_number == ENOMEM)
        return pf_fail_memory(err);
    return pf_fail_private(err, SLUICE_USAGE, "cannot list the input files", "%s: cannot read the directory: %s", path,
                           pf_errno_text(error_number));
}

static bool is_same(const struct stat *a, const struct stat *b)
{
    return a->st_ino != 0 && a->st_ino == b->st_ino && a->st_dev == b->st_dev;
}

/* NULL without memory, which the arena remembers. */
static const char *join(search *s, const char *directory, const char *name, size_t length)
{
    return pf_arena_format(&s->arena, "%s%s%.*s", directory, *pf_path_name(directory) ? "/" : "", (int)length, name);
}

/* Queues a step from the current one. */
static sluice_status queue(search *s, const char *path, const char *rest, bool link, sluice_error *err)
{
    if (!path)
        return pf_fail_memory(err);
    const bool listed = !*s->at.rest, linked = s->at.found.linked || link;
    return PF_ARRAY_PUSH(
        &s->queues[linked], err,
        (step){{path, .listed = listed, .linked = linked}, rest, listed ? s->at.matched : strlen(path)});
}

static int queue_entry(void *context, const char *name, bool link)
{
    search *s = context;
    const char *rest = s->at.rest;

    if (*rest ? !pf_pattern_matches(rest, name) : pf_name_is_hidden(name))
        return 0;
    rest = pf_pattern_recurses(rest) ? rest : pf_pattern_rest(rest);
    return queue(s, join(s, s->at.found.path, name, strlen(name)), rest, link, NULL) == SLUICE_OK ? 0 : ENOMEM;
}

/* Is `target` above the current path's last name? Following such a link would leave the input's tree. */
static bool contains_link(search *s, const struct stat *target)
{
    const char *path = s->at.found.path;
    struct stat below = {0}, st;

    path = pf_arena_format(&s->arena, "%.*s.", (int)(pf_path_name(path) - path), path);
    for (; path && stat(path, &st) == 0 && st.st_ino != 0 && !is_same(&st, &below); path = join(s, path, "..", 2)) {
        if (is_same(&st, target))
            return true;
        below = st;
    }
    return false;
}

static int by_path(const void *a, const void *b)
{
    const step *left = a, *right = b;
    const int order = strcmp(left->found.path, right->found.path);
    return order ? order : (left->matched > right->matched) - (left->matched < right->matched);
}

static sluice_status enter(search *s, const struct stat *st, sluice_error *err)
{
    const char *path = s->at.found.path, *rest = s->at.rest;
    const uint64_t key[] = {st->st_dev, st->st_ino, strlen(rest)}, hash = pf_xxh64_of(key, sizeof key);
    const size_t before = st->st_ino ? pf_number_map_find(&s->positions, hash) : PF_NO_POSITION;
    const size_t length = strcspn(rest, "/"), queued[] = {s->queues[0].count, s->queues[1].count};
    const bool descends = !*rest || pf_pattern_recurses(rest);

    if ((descends && is_same(st, &s->except)) ||
        (before != PF_NO_POSITION && strcmp(s->entered.items[before].found.path, path) == 0))
        return SLUICE_OK;
    s->at.found.repeated = before != PF_NO_POSITION || (descends && s->at.found.linked && contains_link(s, st));
    if (s->at.found.repeated)
        return PF_ARRAY_PUSH(&s->results, err, s->at);
    PF_TRY(pf_number_map_add(&s->positions, hash, s->entered.count, err));
    PF_TRY(PF_ARRAY_PUSH(&s->entered, err, s->at));
    if (*rest && strcspn(rest, PF_WILDCARDS "\\") >= length) { /* needs no right to list the directory */
        const char *named = join(s, path, rest, length);
        if (named && !pf_path_exists(named) && errno == ENOENT)
            return SLUICE_OK;
        return queue(s, named, pf_pattern_rest(rest), false, err);
    }
    if (pf_pattern_recurses(rest))
        PF_TRY(queue(s, path, pf_pattern_rest(rest), false, err));
    const int problem = pf_directory_list(*path ? path : ".", queue_entry, s);
    if (problem)
        return fail_listing(*path ? path : ".", problem, err);
    for (int i = 0; i < 2; i++) /* the order of a listing must not decide between two links */
        if (s->queues[i].count > queued[i])
            pf_items_sort(s->queues[i].items + queued[i], s->queues[i].count - queued[i], sizeof(step), by_path);
    return SLUICE_OK;
}

static sluice_status take_step(search *s, sluice_error *err)
{
    pf_found *found = &s->at.found;
    struct stat st;
    const int problem = stat(*found->path ? found->path : ".", &st) == 0 ? 0 : errno;

    if (!problem && S_ISDIR(st.st_mode)) {
        s->matches |= !*s->at.rest;
        return enter(s, &st, err);
    }
    if (*s->at.rest || (s->directories_only && !found->listed))
        return !problem || problem == ENOENT || problem == ENOTDIR || problem == ELOOP ||
                       !pf_name_is_allowed(pf_paths(), pf_path_name(found->path))
                   ? SLUICE_OK
                   : fail_listing(found->path, problem, err);
    if (problem && s->entered.count > 0 && !pf_name_is_allowed(pf_paths(), pf_path_name(found->path))) {
        pf_fail_private(err, SLUICE_USAGE, "an input file has a name that Windows reserves",
                        "%s: Windows cannot open a file of this name", found->path);
        pf_hint(err, "rename the file on the system that made it; if it is part of an export, whose schema would then "
                     "be lost, copy a backup of the graph instead");
        return SLUICE_USAGE;
    }
    if (!problem && S_ISREG(st.st_mode) && st.st_ino != 0) {
        found->id[0] = st.st_dev;
        found->id[1] = st.st_ino;
    }
    s->matches = true;
    return PF_ARRAY_PUSH(&s->results, err, s->at); /* opening it reports any problem */
}

/* Below a match, a slash sorts first, so a directory's files follow its name. A load's digest depends on this order. */
static int weight(const step *result, size_t i)
{
    const uint8_t byte = (uint8_t)result->found.path[i];
    return byte == '/' && i >= result->matched ? 1 : 2 * byte;
}

static int in_reading_order(const void *a, const void *b)
{
    size_t i = 0;
    while (weight(a, i) != 0 && weight(a, i) == weight(b, i))
        i++;
    return weight(a, i) - weight(b, i);
}

static sluice_status find(search *s, const char *given, sluice_error *err)
{
    char *path = pf_arena_copy(&s->arena, given, strlen(given));
    if (!path)
        return pf_fail_memory(err);
    pf_path_use_slashes(path);
    if (strcmp(path, given) != 0 && !pf_path_exists(path) && pf_path_exists(given)) /* only that spelling is valid */
        memcpy(path, given, strlen(given) + 1);
    const char *names = path + (pf_paths()->has_drives && strncmp(path, "//?/", 4) == 0 ? 4 : 0);
    const bool pattern = strpbrk(names, PF_WILDCARDS) && !pf_path_exists(path);
    const char *rest = pattern ? pf_path_name_before(path, strpbrk(names, PF_WILDCARDS "\\")) : path + strlen(path);
    size_t taken[2] = {0}, kept = 0;

    s->directories_only = pattern && !*pf_path_name(path);
    s->at.rest = path;
    PF_TRY(queue(s, pf_arena_copy(&s->arena, path, (size_t)(rest - path)), rest, false, err));
    while (taken[0] < s->queues[0].count || taken[1] < s->queues[1].count) {
        const bool linked = taken[0] == s->queues[0].count;
        s->at = s->queues[linked].items[taken[linked]++];
        PF_TRY(take_step(s, err));
    }
    if (s->arena.failed)
        return pf_fail_memory(err);
    if (!s->matches)
        return pf_fail_private(err, SLUICE_USAGE, "cannot list the input files", "%s: no file matches", path);
    PF_ARRAY_SORT(&s->results, by_path); /* a pattern can match both a directory and a file in it */
    for (size_t i = 0; i < s->results.count; i++)
        if (kept == 0 || strcmp(s->results.items[i].found.path, s->results.items[kept - 1].found.path) != 0)
            s->results.items[kept++] = s->results.items[i];
    s->results.count = kept;
    PF_ARRAY_SORT(&s->results, in_reading_order);
    return SLUICE_OK;
}

sluice_status pf_path_expand(const char *path, const char *except, pf_path_fn *each, void *context, sluice_error *err)
{
    search s = {0};

    if (!*path || strcmp(path, "-") == 0)
        return each(context, &(pf_found){.path = path}, err);
    if (except)
        (void)stat(except, &s.except); /* it need not exist */
    sluice_status status = find(&s, path, err);
    for (size_t i = 0; i < s.results.count && status == SLUICE_OK; i++)
        status = each(context, &s.results.items[i].found, err);
    PF_ARRAY_FREE(&s.queues[0]);
    PF_ARRAY_FREE(&s.queues[1]);
    PF_ARRAY_FREE(&s.entered);
    PF_ARRAY_FREE(&s.results);
    pf_number_map_free(&s.positions);
    pf_arena_free(&s.arena);
    return status;
}
