/* See coord/gc/gc_shares.h. */
#include "coord/gc/gc_shares.h"
#include "coord/files/roots.h"
#include "platform/check.h"
#include "platform/digest.h"

#define WORDS (CO_FIT_WRITERS_MAX / 64)

typedef struct branch_writers {
    uint64_t incarnation;
    gc_writers writers;
} branch_writers;

typedef struct branch_walk {
    st_graph *graph;
    const co_gc_fit *fit;
    PF_ARRAY(branch_writers) branches;
    pf_number_map named; /* incarnations */
} branch_walk;

/* Of the log's last commit. It stays empty if the log has none of its own. */
static sluice_status read_last_actor(st_graph *graph, uint64_t incarnation, char actor[ST_ACTOR_MAX], sluice_error *err)
{
    st_log *log = NULL;
    sluice_status status = SLUICE_OK;

    PF_TRY(st_graph_log(graph, incarnation, &log, err));
    PF_TRY(st_log_refresh(log, err));
    for (uint64_t end = st_log_end(log).number + 1; end > st_log_first(log) && !actor[0] && status == SLUICE_OK;
         end--) {
        st_record record = {0};
        st_generation generation = {0};
        status = st_generation_read(log, end - 1, &record, &generation, err);
        if (status == SLUICE_OK && generation.commit_count > 0)
            memcpy(actor, generation.commits[generation.commit_count - 1].actor, ST_ACTOR_MAX);
        st_generation_free(&generation);
        st_record_free(&record);
    }
    return status;
}

/* The host's own user, its maintenance, and other local users have no limits. */
static bool is_local_actor(const char *actor)
{
    return !actor[0] || strcmp(actor, "cli") == 0 || strncmp(actor, "uid:", strlen("uid:")) == 0;
}

/* `name` is NULL for a deleted branch. */
static gc_writers find_writers(const co_gc_fit *fit, const char *name, const char *actor)
{
    gc_writers found = {0};
    bool is_known = is_local_actor(actor);

    for (uint32_t i = 0; i < fit->writer_count; i++) {
        const co_fit_writer *writer = &fit->writers[i];
        const bool is_actor = strcmp(writer->actor, actor) == 0;
        if (writer->limits) {
            if (name ? !fit->may_write(writer->limits, name) : !is_actor)
                continue;
            found.tokens[i / 64] |= UINT64_C(1) << i % 64;
        }
        is_known |= is_actor;
    }
    if (!is_known)
        found.former = pf_xxh64_of(actor, strlen(actor)) | 1;
    return found;
}

/* A branch may be incomplete while it is created or removed, and the metadata of old commits may be gone. */
static sluice_status add_branch(branch_walk *walk, const char *name, uint64_t incarnation, sluice_error *err)
{
    char actor[ST_ACTOR_MAX] = "";
    const sluice_status status = read_last_actor(walk->graph, incarnation, actor, err);

    if (status == SLUICE_NOT_FOUND || status == SLUICE_CORRUPT)
        pf_error_clear(err);
    else
        PF_TRY(status);
    return PF_ARRAY_PUSH(&walk->branches, err, (branch_writers){incarnation, find_writers(walk->fit, name, actor)});
}

static sluice_status add_named(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    branch_walk *walk = context;
    if (!name)
        return pf_fail(err, SLUICE_CORRUPT, "a branch's ref is unreadable, so its writers cannot be identified");
    PF_TRY(pf_number_map_add(&walk->named, incarnation, 0, err));
    return add_branch(walk, name, incarnation, err);
}

static sluice_status add_unnamed(void *context, uint64_t incarnation, sluice_error *err)
{
    branch_walk *walk = context;
    if (pf_number_map_find(&walk->named, incarnation) != PF_NO_POSITION)
        return SLUICE_OK;
    return add_branch(walk, NULL, incarnation, err);
}

static bool is_subset(const gc_writers *part, const gc_writers *whole)
{
    for (uint32_t i = 0; i < WORDS; i++) {
        if (part->tokens[i] & ~whole->tokens[i])
            return false;
    }
    return part->former == 0 || part->former == whole->former;
}

static int count_writers(const gc_writers *writers)
{
    int count = writers->former != 0;
    for (uint32_t i = 0; i < WORDS; i++)
        count += __builtin_popcountll(writers->tokens[i]);
    return count;
}

/* It puts the branches of each share next to each other. */
static int compare_writers(const void *a, const void *b)
{
    const gc_writers *one = &((const branch_writers *)a)->writers, *other = &((const branch_writers *)b)->writers;
    const int difference = count_writers(one) - count_writers(other);
    return difference != 0 ? difference : memcmp(one, other, sizeof *one);
}

bool gc_share_has_writer(const gc_share *share, uint32_t writer)
{
    return share->writers.tokens[writer / 64] >> writer % 64 & 1;
}

static sluice_status fill_share(const branch_walk *walk, gc_share *share, sluice_error *err)
{
    share->key = share->writers.former;
    for (uint32_t i = 0; i < walk->fit->writer_count; i++) { /* a token's position changes as others are revoked */
        if (gc_share_has_writer(share, i))
            share->key += pf_xxh64_of(walk->fit->writers[i].actor, strlen(walk->fit->writers[i].actor));
    }
    share->key |= 1;
    for (size_t i = 0; i < walk->branches.count; i++) {
        const branch_writers *branch = &walk->branches.items[i];
        if (!is_subset(&branch->writers, &share->writers))
            continue;
        PF_TRY(pf_number_map_add(&share->charged, branch->incarnation, 0, err));
        if (is_subset(&share->writers, &branch->writers))
            PF_TRY(pf_number_map_add(&share->members, branch->incarnation, 0, err));
    }
    share->is_whole = share->members.count == walk->branches.count;
    share->has_foreign = share->charged.count < walk->branches.count;
    return SLUICE_OK;
}

sluice_status gc_shares_find(st_graph *graph, const co_gc_fit *fit, gc_shares *shares, sluice_error *err)
{
    branch_walk walk = {.graph = graph, .fit = fit};
    sluice_status status;

    PF_ASSERT(fit->writer_count <= CO_FIT_WRITERS_MAX);
    PF_GOTO(status, done, st_ref_list(graph, add_named, &walk, err));
    PF_GOTO(status, done, st_branch_list(graph, add_unnamed, &walk, err));
    PF_ARRAY_SORT(&walk.branches, compare_writers);
    for (size_t i = 0; i < walk.branches.count; i++) {
        const branch_writers *branch = &walk.branches.items[i];
        if (i > 0 && compare_writers(branch - 1, branch) == 0)
            continue;
        PF_GOTO(status, done, PF_ARRAY_PUSH(shares, err, (gc_share){.writers = branch->writers}));
        PF_GOTO(status, done, fill_share(&walk, &shares->items[shares->count - 1], err));
    }
done:
    PF_ARRAY_FREE(&walk.branches);
    pf_number_map_free(&walk.named);
    return status;
}

void gc_shares_free(gc_shares *shares)
{
    for (size_t i = 0; i < shares->count; i++) {
        pf_number_map_free(&shares->items[i].members);
        pf_number_map_free(&shares->items[i].charged);
    }
    PF_ARRAY_FREE(shares);
}
